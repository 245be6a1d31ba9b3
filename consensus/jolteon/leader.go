package jolteon

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// schedule returns the member whose turn a round is, whatever its reputation.
type schedule func(e host.Epoch, round uint64) rule.Peer

// byWeight is round-robin if all weights are equal, and otherwise a predictable draw by weight.
// Unlike consensus.Rotation it has no state, so a replica can jump any number of rounds.
func byWeight(e host.Epoch, round uint64) rule.Peer {
	set, equal := e.Members, true
	for i := 1; i < set.Len() && equal; i++ {
		equal = set.At(i).Weight == set.At(0).Weight
	}
	if equal {
		return rule.Peer(set.RoundRobin(round))
	}
	draw := chain.HashOf(binary.BigEndian.AppendUint64(e.Seed[:], round))
	ticket, _ := bits.Mul64(binary.BigEndian.Uint64(draw[:]), uint64(set.Total()))
	member := 0
	for ; ticket >= uint64(set.At(member).Weight); member++ {
		ticket -= uint64(set.At(member).Weight)
	}
	return rule.Peer(member)
}

// exclusions is the leader reputation: the members whose turns are skipped, latest failure first.
// It is part of each header, so replicas agree on it without any history. It holds one rune for
// each member, which keeps headers comparable.
type exclusions string

const (
	exclusionBytesMax = 3  // of a rune below consensus.MembersMax
	turnsPerPeriod    = 10 // of each member, between two resets of the reputation
)

// periodStart returns the round at which reputations were last reset. The extra round makes each
// period begin with another member.
func periodStart(e host.Epoch, round uint64) uint64 {
	return round - round%uint64(turnsPerPeriod*e.Members.Len()+1)
}

// leader returns the member that may propose a child of parent in round.
//
// Reputation applies only if the parent is of the round before, which has at most one QC. After a
// timeout replicas may differ in their highest QC, so the schedule alone decides.
func (s schedule) leader(e host.Epoch, parent block, round uint64) rule.Peer {
	member, n := s(e, round), e.Members.Len()
	if parent.Round+1 != round || round == periodStart(e, round) {
		return member
	}
	for i := 0; i < n && strings.ContainsRune(string(parent.Excluded), rune(member)); i++ {
		member = (member + 1) % rule.Peer(n)
	}
	return member
}

// proposer returns the leader for b. Wherever reputation applies, b has its parent's exclusions.
func (s schedule) proposer(e host.Epoch, b block) rule.Peer {
	return s.leader(e, block{Round: b.ParentRound, Excluded: b.Excluded}, b.Round)
}

// child returns the only well-formed block with this parent, round and body.
func (p *protocol) child(e host.Epoch, parent block, round uint64, body chain.Hash) block {
	return block{
		Round: round, Height: parent.Height + 1, Body: body,
		ParentRound: parent.Round, Parent: parent.ID(),
		Excluded: p.excluded(e, parent, round),
	}
}

// excluded adds the leaders of the rounds that have failed since parent to its exclusions, and
// removes this round's leader. The result has less than a third of the weight.
func (p *protocol) excluded(e host.Epoch, parent block, round uint64) exclusions {
	start, firstFailed, inherited := periodStart(e, round), parent.Round+1, parent.Excluded
	if parent.Round < start {
		inherited = ""
	}
	if firstFailed >= round {
		return inherited
	}
	if p.variant == LeaderVotes && firstFailed+1 < round {
		firstFailed++ // a crashed leader also loses the votes for its predecessor
	}
	var failed, kept []rune
	for r := round - 1; r >= max(firstFailed, start); r-- {
		failed = append(failed, rune(p.schedule.leader(e, parent, r)))
	}
	room, proposer := consensus.OneThird(e.Members.Total()), rune(p.schedule(e, round))
	for _, member := range append(failed, []rune(inherited)...) {
		weight := e.Members.At(int(member)).Weight
		if weight < room && member != proposer && !slices.Contains(kept, member) {
			kept, room = append(kept, member), room-weight
		}
	}
	return exclusions(kept)
}
