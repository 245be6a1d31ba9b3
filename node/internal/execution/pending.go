package execution

import (
	"cmp"
	"slices"
	"sync"

	"github.com/synodkit/synod/chain"
)

// PendingMax bounds the states of undecided blocks. When it is reached, the oldest is dropped.
const PendingMax = 64

// Executed is a valid block with the state after it.
type Executed struct {
	Tip   chain.Tip
	State any
	Block chain.Block // set while it is undecided
}

// Pending holds the states of undecided blocks. It is safe for concurrent use.
type Pending struct {
	mu     sync.Mutex
	blocks []Executed // in order of arrival
}

// Get returns an undecided block with its state.
func (p *Pending) Get(hash chain.Hash) (Executed, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.blocks {
		if p.blocks[i].Tip.Point.Hash == hash {
			return p.blocks[i], true
		}
	}
	return Executed{}, false
}

// Put adds a block, or makes it the newest.
func (p *Pending) Put(b Executed) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.blocks = append(slices.DeleteFunc(p.blocks, func(old Executed) bool { return old.Tip == b.Tip }), b)
	p.blocks = slices.Delete(p.blocks, 0, max(0, len(p.blocks)-PendingMax))
}

// Decided drops a decided block, its rivals and all that descend from those.
func (p *Pending) Decided(at chain.Tip) {
	p.mu.Lock()
	defer p.mu.Unlock()
	slices.SortStableFunc(p.blocks, func(a, b Executed) int { return cmp.Compare(a.Tip.BlockNo, b.Tip.BlockNo) })
	alive := map[chain.Hash]bool{at.Point.Hash: true}
	for _, b := range p.blocks {
		if alive[b.Block.Header.Prev()] {
			alive[b.Tip.Point.Hash] = true
		}
	}
	p.blocks = slices.DeleteFunc(p.blocks, func(b Executed) bool { return !alive[b.Block.Header.Prev()] })
}
