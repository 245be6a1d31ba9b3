package smartbft

import (
	"encoding/binary"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/pbft"
	"github.com/synodkit/synod/consensus/rule"
)

const (
	decisionsPerLeader           = 3
	nobody             rule.Peer = consensus.MembersMax
)

// rotation is a proposal's metadata (ViewMetadata).
type rotation struct {
	decisions byte        // of its leader in this turn, itself included
	blacklist []rule.Peer // oldest first
}

func rotationOf(v pbft.Value) (r rotation) {
	if v.Rotation != "" {
		r.decisions = v.Rotation[0]
		for rest := []byte(v.Rotation[1:]); len(rest) >= 4; rest = rest[4:] {
			r.blacklist = append(r.blacklist, rule.Peer(binary.BigEndian.Uint32(rest)))
		}
	}
	return r
}

// encodeWithout returns the rotation as Value.Rotation, with one member taken off the blacklist.
func (r rotation) encodeWithout(redeemed rule.Peer) string {
	raw := []byte{r.decisions}
	for _, member := range r.blacklist {
		if member != redeemed {
			raw = binary.BigEndian.AppendUint32(raw, uint32(member))
		}
	}
	return string(raw)
}

// Leader moves on to the next member outside the blacklist at the end of a turn, and with each view
// change (getLeaderID in util.go).
func (policy) Leader(members *consensus.Set, last pbft.Value, round uint64) rule.Peer {
	r, leader := rotationOf(last), last.Leader
	if r.decisions >= decisionsPerLeader {
		round++
	}
	for steps := round % uint64(max(members.Len()-len(r.blacklist), 1)); steps > 0; {
		if leader = (leader + 1) % rule.Peer(members.Len()); !slices.Contains(r.blacklist, leader) {
			steps--
		}
	}
	return leader
}

// computeUpdate returns the rotation of a new proposal (util.go). The leaders of the failed views
// join the blacklist, whose oldest entries make room until it weighs no more than the faulty may.
func (p policy) computeUpdate(members *consensus.Set, last pbft.Value, round uint64) rotation {
	r := rotationOf(last)
	if round == 0 {
		return rotation{r.decisions%decisionsPerLeader + 1, r.blacklist}
	}
	others := uint64(members.Len() - len(r.blacklist) - 1) // so many views back, the leader was this one
	for failed := round - min(round, others); failed < round; failed++ {
		r.blacklist = append(r.blacklist, p.Leader(members, last, failed))
	}
	var weight consensus.Weight
	for i, member := range slices.Backward(r.blacklist) {
		if weight += members.At(int(member)).Weight; weight >= consensus.OneThird(members.Total()) {
			return rotation{1, r.blacklist[i+1:]}
		}
	}
	return rotation{1, r.blacklist}
}

// mayRedeem reports whether a proposal may take one member off the blacklist. Followers take the
// leader's word for it, so it is allowed once per turn: a lie costs no more than the liar's silence would.
func (r rotation) mayRedeem(round uint64) bool { return round == 0 && r.decisions == 1 }

// Rotations is verifyBlacklist in view.go.
func (p policy) Rotations(members *consensus.Set, last pbft.Value, round uint64) []string {
	r := p.computeUpdate(members, last, round)
	allowed := []string{r.encodeWithout(nobody)}
	if r.mayRedeem(round) {
		for _, member := range r.blacklist {
			allowed = append(allowed, r.encodeWithout(member))
		}
	}
	return allowed
}

func (s *state) proposedRotation(tx *rule.Tx) string {
	round := s.phases.Position(tx).Round
	r := policy{}.computeUpdate(s.phases.Epoch.Members, s.phases.Last(tx), round)
	if r.mayRedeem(round) {
		return r.encodeWithout(s.responsive.Get(tx))
	}
	return r.encodeWithout(nobody)
}

// rulePruneBlacklist notes, at the end of a height, the first blacklisted member that has taken part
// since it was listed (pruneBlacklist in util.go).
func rulePruneBlacklist() rule.Rule[*state] {
	return rule.On("pruneBlacklist",
		func(*rule.Tx, *state, host.Applied) bool { return true },
		func(tx *rule.Tx, s *state, _ host.Applied) {
			for _, member := range rotationOf(s.phases.Last(tx)).blacklist {
				if member == s.responsive.Get(tx) || s.phases.HasPrepared(tx, member) {
					s.responsive.Set(tx, member)
					return
				}
			}
			s.responsive.Set(tx, nobody)
		}).Keep()
}
