package mempool

import (
	"slices"
	"sync/atomic"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// position is where the last move has left the pool. While it stays the same, the content changes only
// by what is appended. It is a Var apart from the content, so that no addition wakes those who wait for
// a move. It is immutable, except for its caches.
type position[S, X any] struct {
	fragment chain.Fragment
	missed   bool                    // the move has passed blocks without reading them
	ran      persist.Seq[[]*item[X]] // by block number, the local transactions that a rollback can bring back

	// These are the work that readers share while the pool is behind. A transaction may not lock, and
	// a query must not write a Var.
	preview    atomic.Pointer[preview[S, X]]
	spotChecks atomic.Pointer[spotChecks[X]]
}

// lastShared returns the number of the newest block that the pool's chain has in common with a fragment.
// If the two are too far apart to tell, it returns false and the number of the pool's anchor.
func (at *position[S, X]) lastShared(f chain.Fragment) (chain.BlockNo, bool) {
	anchor := at.fragment.Anchor().BlockNo
	point, ok := at.fragment.Intersect(f)
	if !ok {
		return anchor, false
	}
	i, _ := at.fragment.Index(point)
	return anchor + chain.BlockNo(i+1), true
}

// advance sets the position after a move to a fragment, whose new blocks hold the included transactions.
func (p *pool[S, X]) advance(tx *stm.Tx, f chain.Fragment, missed bool, included []fate[X]) {
	next := &position[S, X]{fragment: f, missed: missed}
	if !p.cfg.Final {
		next.ran = p.position.Get(tx).ranOn(f, p.cfg.K, included)
	}
	p.position.Set(tx, next)
}

// ranOn returns what position.ran becomes by a move to a fragment.
func (at *position[S, X]) ranOn(f chain.Fragment, k int, included []fate[X]) persist.Seq[[]*item[X]] {
	first := uint64(f.Trim(k).Anchor().BlockNo) + 1
	ran := persist.NewSeq[[]*item[X]](first)
	if shared, ok := at.lastShared(f); ok {
		ran = at.ran.Drop(first).Cut(uint64(shared) + 1)
	}
	edit := ran.Edit()
	for _, x := range included {
		if number := uint64(x.at().BlockNo); x.local != nil && number >= first {
			block, _ := edit.Get(number) // the block is new, so nobody shares its list
			edit.Set(number, append(block, x.local.item))
		}
	}
	return edit.Seq()
}

// noteRan adds to the position a transaction that has become local while it is in a block.
func (p *pool[S, X]) noteRan(tx *stm.Tx, it *item[X], in chain.Tip) {
	at, number := p.position.Get(tx), uint64(in.BlockNo)
	if number < at.ran.Lo() {
		return
	}
	block, _ := at.ran.Get(number)
	ran := at.ran.Set(number, append(slices.Clip(block), it))
	p.position.Set(tx, &position[S, X]{fragment: at.fragment, missed: at.missed, ran: ran})
}
