package icc

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
)

// In version 0 a member makes one block per height, so a height whose blocks are all refused never ends.
// Version 1 begins another attempt once a quorum has proposed in the last. In attempt k of n members, maker
// numbers and ranks are k*n higher, and the slot of a proposal has k above the height.

const (
	// attemptsMax bounds what a Byzantine member can make the others hold. The pause between attempts
	// doubles, so correct members do not use them up.
	attemptsMax = 128
	heightBits  = 48
)

// attempt is the one in which the replica makes its block.
type attempt struct {
	Number        uint32
	Waited, Pause uint32 // in timeouts, since a further attempt became possible
}

func proposalSlot(height uint64, attempt uint32) uint64 { return height | uint64(attempt)<<heightBits }

func splitSlot(slot uint64) (height uint64, attempt uint32) {
	return slot & (1<<heightBits - 1), uint32(slot >> heightBits)
}

func proposalView(slot uint64) host.View {
	height, _ := splitSlot(slot)
	return chainrules.Position(height)
}

func makersMax(e host.Epoch) rule.Peer {
	if e.Version == 0 {
		return rule.Peer(e.Members.Len())
	}
	return attemptsMax * rule.Peer(e.Members.Len())
}

// retryMark is a notarization share for no block. A notary signs it with any block of a later attempt, and
// then sends no finalization share at that height. So it never has to search all attempts for a rival.
func retryMark(height uint64) block {
	return block{origin: origin{height, attemptsMax * consensus.MembersMax}}
}

// ownSlot returns the slot of the replica's next proposal.
func (s *state) ownSlot(tx *rule.Tx) uint64 {
	return proposalSlot(s.height(tx), s.attempt.Get(tx).Number)
}

// firstRank returns the lowest rank and maker number of the replica's attempt.
func (s *state) firstRank(tx *rule.Tx) uint32 { return s.attempt.Get(tx).Number * uint32(s.members) }

// made returns the proposals of an origin.
func (s *state) made(tx *rule.Tx, o origin) []block {
	return s.proposals.By(tx, o.Maker%s.members, proposalSlot(o.Height, uint32(o.Maker/s.members)))
}

// lastAttempt returns the last one that may have begun at a height.
func (s *state) lastAttempt(tx *rule.Tx, height uint64) (k uint32) {
	for s.epoch.Version > 0 && k+1 < attemptsMax && s.proposals.WeightAny(tx, proposalSlot(height, k)) >= s.quorum {
		k++
	}
	return k
}

func (s *state) mayRetry(tx *rule.Tx) bool {
	return s.lastAttempt(tx, s.height(tx)) > s.attempt.Get(tx).Number
}

// retry counts a timeout. It begins the last attempt after the pause, or once a correct member has.
func (s *state) retry(tx *rule.Tx) {
	a, last := s.attempt.Get(tx), s.lastAttempt(tx, s.height(tx))
	begun := s.proposals.WeightAny(tx, proposalSlot(s.height(tx), last)) >= uint64(consensus.OneThird(s.epoch.Members.Total()))
	if a.Waited++; a.Waited <= a.Pause && !begun {
		s.attempt.Set(tx, a)
		return
	}
	s.attempt.Set(tx, attempt{Number: last, Pause: 2*a.Pause + 1})
	s.building.Set(tx, false)
	s.due.Set(tx, s.firstRank(tx))
	s.admitRank(tx)
}
