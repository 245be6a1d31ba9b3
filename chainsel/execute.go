package chainsel

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/erase"
	"github.com/synodkit/synod/stm"
)

// Execute applies the fork that ends in an added block, without selecting it. [Chain.ForkState] then
// has its states, and a later switch does not apply them again. Selection waits meanwhile, so execute
// a long fork in steps. A selected block changes nothing.
//
// The error is [ErrConflict] if the block is not known to descend from the finalized one, an
// *InvalidError, [ErrLimit] if the ledger halts, [ErrClosed] or that of ctx.
func (c *Chain[S]) Execute(ctx context.Context, block chain.Hash) error {
	return c.db.Execute(ctx, block)
}

// ForkState returns the state after a block of the volatile part, if the ledger has applied it.
func (c *Chain[S]) ForkState(tx *stm.Tx, block chain.Hash) (S, bool) {
	state, ok := c.db.forkState(tx, block)
	return erase.To[S](state), ok
}

func (c *database[S]) forkState(tx *stm.Tx, block chain.Hash) (any, bool) {
	p, _ := c.volatile.Get(tx).Get(block)
	return p.state, p.valid
}

func (c *database[S]) Execute(ctx context.Context, block chain.Hash) error {
	err := stm.Do(ctx, func(tx *stm.Tx) error { // a command could overtake the queue
		_, queued := c.queue.Get(tx).find(block)
		tx.Check(!queued)
		return nil
	})
	if err != nil {
		return err
	}
	return c.await(ctx, &command{execute: &block})
}

// execute validates the chain that ends in a block.
func (t *selector[S]) execute(ctx context.Context, block chain.Hash) error {
	if _, selected := t.sel.find(block); selected {
		return nil
	}
	if err, invalid := t.bad.errs.Get(block); invalid {
		return err
	}
	tip := t.vol.by[block]
	if tip == nil || !tip.linked {
		return fmt.Errorf("%w: block %v or one of its ancestors is missing", ErrConflict, block)
	}
	if t.ruledOut(tip) {
		return t.conflict(tip.block)
	}
	fault, err := t.validate(ctx, tip)
	if fault != nil {
		return t.fate[fault.hash()].Err
	}
	return err
}
