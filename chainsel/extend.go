package chainsel

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// Extend adds consecutive blocks together, so that the selection moves once for as many as the queue
// holds. It waits for the results, and returns how many of the blocks, from the first on, are selected.
// [Chain.AddBlock] tells why the next one is not.
//
// The error is [ErrClosed] or that of ctx. Blocks that are queued are processed even if ctx ends.
func (c *Chain[S]) Extend(ctx context.Context, blocks []chain.Block) (int, error) {
	return c.db.Extend(ctx, blocks)
}

func (c *database[S]) Extend(ctx context.Context, blocks []chain.Block) (selected int, _ error) {
	if bad := slices.IndexFunc(blocks, func(b chain.Block) bool { return b.Header == nil || c.cfg.check(b) != nil }); bad >= 0 {
		blocks = blocks[:bad]
	}
	for selected < len(blocks) {
		promises, err := c.enqueueSome(ctx, blocks[selected:])
		if err != nil || len(promises) == 0 {
			return selected, err
		}
		for _, added := range promises {
			if r, err := added.Wait(ctx); err != nil || !r.Selected() {
				return selected, err
			}
			selected++
		}
	}
	return selected, nil
}

// enqueueSome queues the first blocks in one transaction, up to one that is known to be invalid. It waits
// while the queue has room for none.
func (c *database[S]) enqueueSome(ctx context.Context, blocks []chain.Block) ([]*Added, error) {
	var came time.Time
	if c.cfg.Tracer.On() {
		came = env.Now(ctx)
	}
	return stm.Atomically(ctx, func(tx *stm.Tx) (promises []*Added, _ error) {
		for _, b := range blocks {
			added, err := c.enqueue(tx, b, came)
			switch {
			case errors.Is(err, ErrClosed):
				return nil, err
			case err != nil:
				return promises, nil
			case added == nil:
				tx.Check(len(promises) > 0)
				return promises, nil
			}
			promises = append(promises, added)
		}
		return promises, nil
	})
}
