package gasper

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/rule"
)

const (
	// attestationBytesMax keeps a block within the host's default limit for a fact.
	attestationBytesMax = 48 << 10
	includedBytes       = 48 // without the signature
	listBytes           = 8  // at most, around the entries
)

// genesis returns the root of all blocks of these members. It is final by definition.
func (c beaconChain) genesis() *entry {
	b := block{Height: c.setup.First - 1}
	start := checkpoint{Root: b.root()}
	first := link{Source: start, Target: start}
	return &entry{block: b, Root: start.Root, State: beaconState{Previous: first, Current: first, Finalized: start}, Status: imported}
}

func (p *protocol) stateHash(s beaconState) chain.Hash { return chain.HashOf(p.codec.Append(nil, s)) }

// include is process_attestation for a block of a slot, without the checks of admission. It returns
// the next state, and whether the vote is valid there and adds an attester.
func (s beaconState) include(v vote, slot uint64) (beaconState, bool) {
	l := s.linkOf(v.Value.Target.Epoch)
	if l == nil || v.Slot >= slot || v.Value.Source != l.Source || v.Value.Target != l.Target || l.Attesters.has(v.Author) {
		return s, false
	}
	attesters := l.Attesters.with(v.Author)
	if l == &s.Current {
		s.Current.Attesters = attesters
	} else {
		s.Previous.Attesters = attesters
	}
	return s, true
}

// child returns a block that includes as many of the votes as it can, and its state. Unless the block is
// empty, the caller adds the body.
func (c beaconChain) child(parent *entry, f form, slot uint64, votes []vote) (block, beaconState) {
	var list []included
	state, room, author := c.advance(parent, slot/c.slots), attestationBytesMax-listBytes, proposer(c.setup, slot)
	for _, v := range votes {
		if v.Author == author {
			v.Proof = nil
		}
		size := includedBytes + len(v.Proof)
		if next, ok := state.include(v, slot); ok && size <= room {
			state, list, room = next, append(list, included{v.Author, v.Slot, v.Value.Head, v.Proof}), room-size
		}
	}
	b := block{Slot: slot, Height: parent.Height + 1, Parent: parent.Root, State: c.stateHash(state), Attestations: c.encodeVotes(f, list)}
	if f == formEmpty {
		b.Height, b.Body = parent.Height, parent.Body
	}
	return b, state
}

// votesIn decodes the attestations of a block, given a state of its chain and epoch.
func (c beaconChain) votesIn(b block, s beaconState) (votes []vote, ok bool) {
	list, ok := c.decodeVotes(b)
	for _, a := range list {
		l := s.linkOf(a.Slot / c.slots)
		if l == nil || a.Author >= rule.Peer(c.setup.Members.Len()) {
			return nil, false
		}
		votes = append(votes, vote{Author: a.Author, Slot: a.Slot, Value: attestation{a.Head, l.Source, l.Target}, Proof: a.Signature})
	}
	return votes, ok
}

// examine returns the entry of a received block: invalid, or deferred until its bodies are asked for.
func (c beaconChain) examine(parent *entry, b block, admitted func(vote) bool) entry {
	e, valid := entry{block: b, Root: b.root()}, false
	if b.form() == formAdoption {
		e, valid = c.checkAdoption(parent, b)
	} else {
		e.State, valid = c.transition(parent, b, admitted)
	}
	if !valid {
		return entry{block: b, Root: b.root(), Status: invalid}
	}
	e.Status, e.extent, e.Unchecked = deferred, parent.extent, b.Height-parent.Height
	if b.form() == formEmpty {
		e.Empties++
	}
	return e
}

// transition is state_transition. admitted reports whether the host has verified a vote with exactly
// that signature, which saves doing it again.
func (c beaconChain) transition(parent *entry, b block, admitted func(vote) bool) (_ beaconState, valid bool) {
	state, author := c.advance(parent, b.Slot/c.slots), proposer(c.setup, b.Slot)
	votes, ok := c.votesIn(b, state)
	if !ok || b.Slot <= parent.Slot || len(b.Attestations) > attestationBytesMax {
		return state, false
	}
	if !c.mayFollow(parent, b.form()) || b.form() == formEmpty && b.Body != parent.Body {
		return state, false
	}
	if parent.slowsLeak() && !b.slowsLeak() { // or one proposer could bring the fast leak back
		return state, false
	}
	var unverified []vote
	for _, v := range votes {
		if v.Author == author && len(v.Proof) > 0 { // it would not be verified, and could be padding
			return state, false
		}
		known := admitted(v)
		var added bool
		if state, added = state.include(v, b.Slot); !added || !known && c.checkAttestation(c.setup, v) != nil {
			return state, false
		}
		if !known && v.Author != author {
			unverified = append(unverified, v)
		}
	}
	return state, b.State == c.stateHash(state) && c.attestationKind.Authentic(c.setup, unverified...)
}
