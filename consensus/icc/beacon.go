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
// rotation (membership.rs). In version 1 that rotation is by weight: a public draw of rank 0 could be won
// by moving stake.
func ranking(e host.Epoch, height uint64, beacon signature) []rule.Peer {
	order := make([]rule.Peer, e.Members.Len())
	for i := range order {
		order[i] = rule.Peer(e.Members.RoundRobin(height + uint64(i)))
	}
	weight := func(i int) uint64 { return uint64(e.Members.At(int(order[i])).Weight) }
	random, left := chain.HashOf([]byte(beacon)), uint64(e.Members.Total())
	if beacon == "" {
		if !rotatesByWeight(e) {
			return order
		}
		random = chain.HashOf(beaconMessage(e, height))
	}
	for rank := range order {
		ticket, i := bits.Rem64(binary.BigEndian.Uint64(random[:]), binary.BigEndian.Uint64(random[8:]), left), rank
		if e.Version > 0 { // unlike a remainder, this hardly changes with one unit of stake
			ticket, _ = bits.Mul64(binary.BigEndian.Uint64(random[:]), left)
		}
		if beacon == "" && rank == 0 {
			ticket, i = 0, slices.Index(order, publicLeader(e, height))
		}
		for ; ticket >= weight(i); i++ {
			ticket -= weight(i)
		}
		random, left = chain.HashOf(random[:]), left-weight(i)
		order[rank], order[i] = order[i], order[rank]
	}
	return order
}

func rotatesByWeight(e host.Epoch) bool {
	for i := 1; e.Version > 0 && i < e.Members.Len(); i++ {
		if e.Members.At(i).Weight != e.Members.At(0).Weight {
			return true
		}
	}
	return false
}

// publicLeader has rank 0 at a height without a beacon, and offers its transcript.
func publicLeader(e host.Epoch, height uint64) rule.Peer {
	if rotatesByWeight(e) {
		return rule.Peer(e.Rotation.After(int(height - min(height, e.Applied+1))).Leader())
	}
	return rule.Peer(e.Members.RoundRobin(height))
}

// rankOf returns the rank that a block must have.
func rankOf(e host.Epoch, b block) uint32 {
	member := b.Maker % rule.Peer(e.Members.Len())
	return uint32(b.Maker-member) + uint32(slices.Index(ranking(e, b.Height, b.Beacon), member))
}

// heldKey is what a replica derives from the final transcript.
type heldKey struct {
	threshold int
	shares    [][]int             // by member of the epoch
	sign      func([]byte) string // nil without a share, or if a dealer has cheated it: the supporters suffice
}

func (s *state) held(transcript threshold.Sharing) heldKey {
	if transcript == "" {
		return heldKey{}
	}
	return s.heldKeys.Get(transcript, func() heldKey { return s.deriveKey(transcript) })
}

func (s *state) deriveKey(transcript threshold.Sharing) (h heldKey) {
	key := s.decodeKey(s.epoch, transcript)
	for _, m := range s.epoch.Members.Members() {
		h.shares = append(h.shares, key.Committee.sharesOf(m.ID))
	}
	h.threshold = int(key.Committee.Threshold)
	if s.epoch.Voting() && len(h.shares[s.epoch.Self]) > 0 {
		h.sign = s.member(s.epoch, key.Committee).Signer(key.Sum)
	}
	return h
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
			if sign := s.held(key).sign; sign != nil {
				s.beaconShares.Say(tx, height, signature(sign(beaconMessage(s.epoch, height))))
			}
		})
}

// ruleBeaconAggregator combines shares, which the host has verified (share_aggregator.rs).
func ruleBeaconAggregator() rule.Rule[*state] {
	return rule.Upon("BeaconAggregator",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("no ranking", !s.turn.Get(tx).Known) &&
				tx.Given("threshold of shares", s.hasBeacon(tx))
		},
		func(tx *rule.Tx, s *state) {
			s.rankBy(tx, signature(s.scheme.Combine(s.shares(tx))))
			s.report(tx)
		})
}

func (s *state) hasBeacon(tx *rule.Tx) bool {
	numbers, _ := s.shares(tx)
	return len(numbers) > 0 && len(numbers) >= s.held(s.key.Get(tx)).threshold
}

// shares returns those of this height's beacon, from no more members than the threshold needs.
func (s *state) shares(tx *rule.Tx) (numbers []int, signatures []string) {
	key := s.held(s.key.Get(tx))
	for member := rule.Peer(0); member < s.members && len(numbers) < key.threshold; member++ {
		if signed, own := s.beaconShares.By(tx, member, s.height(tx)), key.shares[member]; len(signed) > 0 {
			numbers, signatures = append(numbers, own...), append(signatures, signed[0].split(len(own))...)
		}
	}
	return numbers, signatures
}
