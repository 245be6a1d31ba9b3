package gasper

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/forkchoice"
)

// beaconChain is the state transition for one set of members. Its methods are pure.
type beaconChain struct {
	*protocol
	setup     host.Epoch
	inherited *inheritance
	held      map[root]host.HeldBody // setup.Undecided, by body
	slowLeak  bool                   // see pacedBy
}

func newChain(p *protocol, e host.Epoch) beaconChain {
	c := beaconChain{protocol: p, setup: e, inherited: p.inheritanceOf(e), held: map[root]host.HeldBody{}}
	for _, b := range e.Undecided {
		c.held[b.Body] = b
	}
	return c
}

// beaconState is the part of BeaconState that consensus needs. It is immutable.
type beaconState struct {
	Previous, Current link  // the sources are previous_ and current_justified_checkpoint
	Justification     uint8 // justification_bits
	Finalized         checkpoint
	Leak              leak
}

// link is what the attestations of one epoch must say on this chain, and whose have been included.
type link struct {
	Source, Target checkpoint
	Attesters      memberSet
}

// memberSet has a bit for each member.
type memberSet string

func (s memberSet) has(m rule.Peer) bool { return m/8 < rule.Peer(len(s)) && s[m/8]>>(m%8)&1 == 1 }

func (s memberSet) with(m rule.Peer) memberSet {
	bits := make([]byte, max(len(s), int(m/8)+1))
	copy(bits, s)
	bits[m/8] |= 1 << (m % 8)
	return memberSet(bits)
}

func (s *beaconState) epoch() uint64 { return s.Current.Target.Epoch }

func (s *beaconState) checkpoints() forkchoice.Checkpoints {
	return forkchoice.Checkpoints{Justified: s.Current.Source, Finalized: s.Finalized}
}

// linkOf returns nil unless the epoch is the current or the previous one.
func (s *beaconState) linkOf(epoch uint64) *link {
	switch epoch {
	case s.epoch():
		return &s.Current
	case s.Previous.Target.Epoch:
		return &s.Previous
	}
	return nil
}

// settledAfter is the number of epochs without a block after which only the epoch's number changes.
const settledAfter = 4

// advance is process_slots: it returns the state after a block, moved on to an epoch.
func (c beaconChain) advance(from *entry, epoch uint64) beaconState {
	c = c.pacedBy(from.block)
	s := from.State
	for i := 0; s.epoch() < epoch; i++ {
		next := s.epoch() + 1
		if i >= settledAfter {
			next = max(next, epoch-1)
		}
		s = c.endEpoch(s, checkpoint{Epoch: next, Root: from.Root}, i == 0)
	}
	return s
}

// endEpoch is process_epoch. An epoch without a block justifies nothing, even if the leak has changed
// the balances, so a block's unrealized checkpoints hold for all later epochs.
func (c beaconChain) endEpoch(s beaconState, next checkpoint, hasBlock bool) beaconState {
	after := beaconState{Previous: s.Current, Current: link{Source: s.Current.Source, Target: next}, Finalized: s.Finalized}
	after.Justification = s.Justification << 1 & 0b1111
	if hasBlock && s.epoch() > 1 {
		after = c.weigh(s, after)
	}
	after.Leak = c.processInactivity(s, after.Finalized != s.Finalized)
	return after
}

// weigh is weigh_justification_and_finalization.
func (c beaconChain) weigh(s, after beaconState) beaconState {
	if c.justifies(s.Leak, s.Previous.Attesters) {
		after.Current.Source, after.Justification = s.Previous.Target, after.Justification|0b10
	}
	if c.justifies(s.Leak, s.Current.Attesters) {
		after.Current.Source, after.Justification = s.Current.Target, after.Justification|0b01
	}
	for _, r := range [...]struct {
		justified uint8
		source    checkpoint
		age       uint64
	}{
		{0b1110, s.Previous.Source, 3}, {0b0110, s.Previous.Source, 2},
		{0b0111, s.Current.Source, 2}, {0b0011, s.Current.Source, 1},
	} {
		if after.Justification&r.justified == r.justified && r.source.Epoch+r.age == s.epoch() {
			after.Finalized = r.source
		}
	}
	return after
}

// justifies reports whether the attesters make a supermajority link.
func (c beaconChain) justifies(l leak, attesters memberSet) bool {
	var attesting, total consensus.Weight
	for i, balance := range c.balances(l) {
		total += consensus.Weight(balance)
		if attesters.has(rule.Peer(i)) {
			attesting += consensus.Weight(balance)
		}
	}
	return attesting >= consensus.TwoThirds(total) && c.isMajority(attesters)
}

// isMajority goes by the original weights.
func (c beaconChain) isMajority(members memberSet) bool {
	var weight consensus.Weight
	for i := range c.setup.Members.Len() {
		if members.has(rule.Peer(i)) {
			weight += c.setup.Members.At(i).Weight
		}
	}
	return weight >= consensus.Majority(c.setup.Members.Total())
}
