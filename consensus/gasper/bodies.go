package gasper

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// A block is imported once all its bodies are valid: none, one, or those that it adopts. They are validated
// oldest first, since the host would fetch any number of unknown ancestors.

// nextValidation returns the request for an entry's oldest unchecked body.
func (e *entry) nextValidation(parent *entry) host.Validate {
	v := host.Validate{Token: e.Request, Height: e.Height + 1 - e.Unchecked, Body: e.Body, Parent: parent.Body}
	if len(e.Adopted) > 0 {
		i := uint64(len(e.Adopted)) - e.Unchecked
		v.Body = e.Adopted[i]
		if i > 0 {
			v.Parent = e.Adopted[i-1]
		}
	}
	return v
}

// checkBodies stores an entry that is validating. It imports the block, or asks for the next verdict.
func (s *state) checkBodies(tx *rule.Tx, e entry) {
	parent := s.tree.Get(tx).parent(e.block)
	for e.Request = 0; e.Status == validating && e.Request == 0; {
		if e.Unchecked == 0 {
			e.Status = imported
			break
		}
		v := e.nextValidation(parent)
		if b, held := s.held[v.Body]; held && b.Height == v.Height && (b.Parent == v.Parent || v.Parent == chain.Hash{}) {
			e = s.accept(parent, e, b)
			continue
		}
		e.Request = s.requests.Get(tx) + 1
		s.requests.Set(tx, e.Request)
		tx.Early(rule.Host, e.nextValidation(parent))
	}
	if e.Status == imported && e.Height > s.tree.Get(tx).highest().Height {
		s.grown.Set(tx, s.slot.Get(tx))
	}
	s.tree.Set(tx, s.tree.Get(tx).with(e))
	if e.Status == imported {
		choice := s.choice.Get(tx)
		choice.Add(s.pulledUp(&e), parent.Root)
		s.reweigh(tx, choice)
	}
}

// accept returns an entry after the application has found its next body valid.
func (c beaconChain) accept(parent *entry, e entry, b host.HeldBody) entry {
	if b.Placeholder != parent.Closed || e.OwnBytes >= c.fullBytes() {
		e.Status = invalid
	}
	e.extent, e.Unchecked = c.withBody(&e, b), e.Unchecked-1
	e.OwnBytes = e.Bytes - parent.Bytes
	return e
}
