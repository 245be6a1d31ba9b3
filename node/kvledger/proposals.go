package kvledger

import (
	"bytes"
	"errors"
	"sync"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
)

const proposalsMax = 4

// proposal is the outcome of building a body.
type proposal struct {
	parent chain.Hash // the root of the state before
	slot   chain.Slot
	body   []byte
	after  State
	err    error
}

// proposals remembers the newest bodies that this node has built, so that it executes them once. It
// also carries errors from Body, which cannot return one, to Apply.
type proposals struct {
	mu     sync.Mutex
	recent [proposalsMax]*proposal
	local  error // the first local failure, but for the end of a node, whose ledger may be used again
}

func (p *proposals) add(made *proposal) {
	p.mu.Lock()
	defer p.mu.Unlock()
	copy(p.recent[1:], p.recent[:])
	p.recent[0] = made
	if p.local == nil && errors.Is(made.err, ledger.ErrLocal) && !errors.Is(made.err, errStopping) {
		p.local = made.err
	}
}

// find returns the outcome of a block on a state, or nil if it is unknown.
func (p *proposals) find(parent State, b chain.Block) *proposal {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.local != nil {
		return &proposal{after: parent, err: p.local}
	}
	for _, made := range p.recent {
		if made != nil && made.parent == parent.Root() && made.slot == b.Header.Slot() && bytes.Equal(made.body, b.Body) {
			return made
		}
	}
	return nil
}
