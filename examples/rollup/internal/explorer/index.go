package explorer

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/stm"
)

// progress says that the index has the payments of the blocks after Since, up to Tip.
type progress struct {
	Since chain.BlockNo
	Tip   chain.Tip
}

// index follows the final blocks until ctx ends.
func (x *explorer) index(ctx context.Context) error {
	follower, err := x.node.Chain().NewFollower(ctx)
	if err != nil {
		return err
	}
	defer follower.Close(ctx)
	at, err := x.resume(ctx, follower)
	for err == nil {
		x.indexed.Store(ctx, at)
		at, err = x.advance(ctx, follower, at)
		if errors.Is(err, chainsel.ErrPruned) || errors.Is(err, chainsel.ErrNotFound) {
			// A state sync or --retain has taken the next block away.
			at, err = x.skipTo(ctx, follower, at.Tip.BlockNo+1)
		}
	}
	return err
}

// resume moves the follower to where the stored index ends. If the chain lacks that block, as it does
// after a rollback, the index begins again.
func (x *explorer) resume(ctx context.Context, follower *chainsel.Follower) (progress, error) {
	stored, err := x.loadProgress()
	if err != nil {
		return stored, err
	}
	onChain, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		_, found := follower.Intersect(tx, []chain.Point{stored.Tip.Point})
		return found
	})
	if err != nil || onChain && stored.Tip.BlockNo > 0 {
		return stored, err
	}
	if err := x.clear(ctx); err != nil {
		return stored, err
	}
	return x.skipTo(ctx, follower, 0)
}

// skipTo moves the follower to the node's oldest block, once that has at least the given number.
func (x *explorer) skipTo(ctx context.Context, follower *chainsel.Follower, least chain.BlockNo) (progress, error) {
	return stm.Query(ctx, func(tx *stm.Tx) progress {
		base := x.node.Chain().Base(tx)
		_, found := follower.Intersect(tx, []chain.Point{base.Point})
		tx.Check(found && base.BlockNo >= least)
		return progress{Since: base.BlockNo, Tip: base}
	})
}

// advance indexes the next block. A transaction that waits leaves the follower where it is, so that never
// passes the last final block, and never has to roll back.
func (x *explorer) advance(ctx context.Context, follower *chainsel.Follower, at progress) (progress, error) {
	step, err := stm.Atomically(ctx, func(tx *stm.Tx) (chain.Step, error) {
		tx.Check(x.node.Finalized(tx).BlockNo > at.Tip.BlockNo)
		return follower.Next(tx)
	})
	if err != nil {
		return at, err
	}
	block, err := x.node.Chain().Block(ctx, step.To)
	if err != nil {
		return at, err
	}
	at.Tip = block.Header.Tip()
	return at, x.save(ctx, block, at)
}
