package gasper

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// This file bounds the chain above the last applied block. The specification has no such limits.

const (
	// fullEpochs is how many epochs' worth of large blocks, or of empty ones in a row, may await finality.
	fullEpochs = 12
	// largeBytes is the most that a body counts for. One of unknown size counts as much.
	largeBytes = 1 << 20
	// payloadsMax and payloadEpochs bound the number of smaller payloads.
	payloadsMax, payloadEpochs = 1024, 256
	// leakBlocksMax leaves room to finalize below the host's limit of undecided ancestors.
	leakBlocksMax = 3072

	// An adoption must fit the host's default limit for a fact. Each predecessor takes a penalty, and
	// every other one a signature of 64 bytes.
	adoptionBytesMax, predecessorBytes = 62 << 10, 16 + 72/2

	// handoverEpochs is about how long new members take to finalize their adoption.
	handoverEpochs = 5
	// outageEpochs is after how long without a decision finality counts as lost.
	outageEpochs = 8
)

// extent sums up the bodies of a chain, from an applied block on.
type extent struct {
	Bytes   uint64 // each counts for at most largeBytes
	Empties uint64 // the blocks of formEmpty at its end
	Closed  bool   // a block of version 0 has changed the members, so only placeholders follow

	FirstChange, LastChange uint64 // the heights of blocks of version 1 that change the members, or 0
	Crowded                 bool   // the last two are closer than handovers can follow
}

// withBody returns an entry's extent with one more of its bodies.
//
// Members add a crowded change to adopted ones only in every other epoch, so a backlog shrinks even if
// every block is a change.
func (c beaconChain) withBody(e *entry, b host.HeldBody) extent {
	x := e.extent
	x.Bytes, x.Empties = x.Bytes+uint64(min(b.Bytes, largeBytes)), 0
	if !b.Ends || e.form() == formOriginal {
		x.Closed = x.Closed || b.Ends
		return x
	}
	if x.FirstChange == 0 {
		x.FirstChange = b.Height
	} else {
		x.Crowded = b.Height-x.LastChange < handoverEpochs*c.slots && (e.form() != formAdoption || c.setup.Number%2 == 1)
	}
	x.LastChange = b.Height
	return x
}

// fullBytes is the size of a full chain.
func (p *protocol) fullBytes() uint64 { return fullEpochs * p.slots * largeBytes }

// payloadLimit returns how many payloads of these members may await finality. One adoption can list them all.
func (p *protocol) payloadLimit(members *consensus.Set) uint64 {
	listed := max(fullEpochs*defaultSlots, (adoptionBytesMax-members.Len()*predecessorBytes)/len(root{}))
	return min(payloadsMax, payloadEpochs*p.slots, uint64(listed))
}

// takesPayload reports whether a chain of version 1 has room.
func (c beaconChain) takesPayload(anchor, parent *entry) bool {
	return parent.Height-anchor.Height < c.payloadLimit(c.setup.Members) && parent.Bytes-anchor.Bytes < c.fullBytes()
}

// wantsPayload also holds payloads back while changes of members come faster than handovers, since
// finality would fall further and further behind. That does not apply while finality is lost anyway.
func (s *state) wantsPayload(tx *rule.Tx, head *entry) bool {
	since := s.anchor(tx).Slot
	if s.inherited != nil {
		since = max(since, s.inherited.Proof.Signed)
	}
	return s.takesPayload(s.anchor(tx), head) && !s.backsOff(tx, head) && (!head.Crowded || s.slot.Get(tx) > since+outageEpochs*s.slots)
}

// wantsEmpty reports whether a block without a payload would help to finalize those before it.
func (s *state) wantsEmpty(tx *rule.Tx, head *entry) bool {
	return head.Height > s.finalized(tx).Height && s.mayRecord(tx, head, head.Empties)
}

// mayExtend reports whether the proposer of this slot should make a block on the head.
func (s *state) mayExtend(tx *rule.Tx, head *entry) bool {
	switch f := s.nextForm(head); {
	case head.Slot >= s.slot.Get(tx) || !s.mayFollow(head, f):
		return false
	case head.version() > s.setup.Version: // it has learned this block from a certificate, and has yet to switch
		return false
	case f == formOriginal:
		return s.mayRecord(tx, head, head.Height-s.anchor(tx).Height)
	}
	return !s.handingOver(tx) && !s.catchingUp(tx) && (s.wantsPayload(tx, head) || s.wantsEmpty(tx, head))
}

// mayRecord bounds a run of blocks during a loss of finality. It cannot simply stop, because only blocks
// justify and leak.
func (s *state) mayRecord(tx *rule.Tx, head *entry, depth uint64) bool {
	if depth < fullEpochs*s.slots {
		return true
	}
	before := s.advance(head, s.epoch(tx))
	after := before
	for _, v := range s.recentVotes(tx) {
		after, _ = after.include(v, s.slot.Get(tx))
	}
	return s.pacedBy(head.block).worthRecording(depth, before, after)
}

// worthRecording reports whether the attestations between two states of an epoch bring finality closer.
// It goes by the pace of the parent, so that the first block of the slow leak need not wait for a step of it.
func (c beaconChain) worthRecording(depth uint64, before, after beaconState) bool {
	known := after.Previous.Attesters
	leaks := depth < leakBlocksMax && c.isLeakStep(after)
	return known != before.Previous.Attesters && c.isMajority(known) && (leaks || c.justifies(after.Leak, known))
}
