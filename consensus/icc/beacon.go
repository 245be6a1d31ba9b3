package icc

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
)

func beaconMessage(e host.Epoch, height uint64) []byte {
	return binary.BigEndian.AppendUint64(append([]byte("synod/icc/beacon/1"), e.Seed[:]...), height)
}

// ranking returns the members by rank: a draw by weight without replacement, or without a beacon, a
// rotation (membership.rs).
func ranking(e host.Epoch, height uint64, beacon signature) []rule.Peer {
	order := make([]rule.Peer, e.Members.Len())
	for i := range order {
		order[i] = rule.Peer(e.Members.RoundRobin(height + uint64(i)))
	}
	if beacon == "" {
		return order
	}
	weight := func(i int) uint64 { return uint64(e.Members.At(int(order[i])).Weight) }
	random, left := chain.HashOf([]byte(beacon)), uint64(e.Members.Total())
	for rank := range order {
		ticket, i := bits.Rem64(binary.BigEndian.Uint64(random[:]), binary.BigEndian.Uint64(random[8:]), left), rank
		for ; ticket >= weight(i); i++ {
			ticket -= weight(i)
		}
		random, left = chain.HashOf(random[:]), left-weight(i)
		order[rank], order[i] = order[i], order[rank]
	}
	return order
}

// turn is the ranking for the children of the tip.
type turn struct {
	Known  bool
	Beacon signature
	Leader int32  // negative until it is known
	Rank   uint32 // the replica's own, if it is a member
}

func (s *state) rankBy(tx *rule.Tx, beacon signature) {
	order := ranking(s.epoch, s.height(tx), beacon)
	s.turn.Set(tx, turn{true, beacon, int32(order[0]), uint32(slices.Index(order, s.epoch.Self))})
}

// ruleBeaconMaker shares the beacons up to that of the next height, which is thus ready in time, and
// is unknown until a correct member has reached this height (random_beacon_maker.rs).
func ruleBeaconMaker() rule.Rule[*state] {
	return rule.For("BeaconMaker",
		func(tx *rule.Tx, s *state) []threshold.Sharing {
			if key := s.key.Get(tx); key != "" && s.epoch.Voting() {
				return []threshold.Sharing{key}
			}
			return nil
		},
		func(tx *rule.Tx, s *state, _ threshold.Sharing) bool {
			return tx.Given("at most one height ahead", s.shared.Get(tx) <= s.height(tx))
		},
		func(tx *rule.Tx, s *state, key threshold.Sharing) {
			height := max(s.shared.Get(tx)+1, s.height(tx))
			s.shared.Set(tx, height)
			if _, tried := s.signers[key]; !tried {
				s.signers[key] = s.holder.Signer(key)
			}
			if sign := s.signers[key]; sign != nil { // otherwise a dealer has cheated it, and the supporters suffice
				s.beaconShares.Say(tx, height, signature(sign(beaconMessage(s.epoch, height))))
			}
		})
}

// ruleBeaconAggregator combines shares, which the host has verified (share_aggregator.rs).
func ruleBeaconAggregator() rule.Rule[*state] {
	return rule.Upon("BeaconAggregator",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("no ranking", !s.turn.Get(tx).Known) &&
				tx.Given("threshold of shares", len(s.sharers(tx)) == s.holder.Threshold)
		},
		func(tx *rule.Tx, s *state) {
			signers, shares := s.sharers(tx), []string(nil)
			for _, member := range signers {
				shares = append(shares, string(s.beaconShares.By(tx, rule.Peer(member), s.height(tx))[0]))
			}
			s.rankBy(tx, signature(s.scheme.Combine(signers, shares)))
			s.report(tx)
		})
}

// sharers returns up to a threshold of the members that have shared this height's beacon.
func (s *state) sharers(tx *rule.Tx) (members []int) {
	for member := rule.Peer(0); member < s.members && len(members) < s.holder.Threshold; member++ {
		if len(s.beaconShares.By(tx, member, s.height(tx))) > 0 {
			members = append(members, int(member))
		}
	}
	return members
}
