package abci

import (
	"context"

	"github.com/synodkit/synod/stm"
)

// chainView says how far the application has come. The store can be ahead of it, since a block is
// stored before its Commit. One task changes it at a time, and any may read it.
type chainView struct {
	state       *stm.Var[state]
	executing   stm.Var[int64]
	prunedBelow stm.Var[int64]
}

// newChainView returns a view with the zero state.
func newChainView() *chainView {
	return &chainView{state: stm.NewVar(state{}).Label("abci.state")}
}

// State returns the state after the last Commit or filler.
func (v *chainView) State(tx *stm.Tx) state { return v.state.Get(tx) }

// Load is like State, outside a transaction.
func (v *chainView) Load(ctx context.Context) state { return v.state.Load(ctx) }

// Publish sets the state, even if ctx has ended.
func (v *chainView) Publish(ctx context.Context, s state) { v.state.Store(ctx, s) }

// Executing returns the last height that was given to FinalizeBlock, except in a replay.
func (v *chainView) Executing(ctx context.Context) int64 { return v.executing.Load(ctx) }

// SetExecuting must be called before FinalizeBlock.
func (v *chainView) SetExecuting(ctx context.Context, height int64) { v.executing.Store(ctx, height) }

// PrunedBelow returns the height below which blocks have been deleted since the start.
func (v *chainView) PrunedBelow(ctx context.Context) int64 { return v.prunedBelow.Load(ctx) }

// SetPrunedBelow must be called before the blocks are deleted.
func (v *chainView) SetPrunedBelow(ctx context.Context, height int64) {
	v.prunedBelow.Store(ctx, height)
}

// heightAbove waits until a block above a height is committed, and returns the last height.
func (v *chainView) heightAbove(ctx context.Context, height int64) (int64, error) {
	if err := ctx.Err(); err != nil { // a transaction notices it only when it waits
		return 0, err
	}
	return stm.Query(ctx, func(tx *stm.Tx) int64 {
		tx.Check(v.state.Get(tx).Height > height)
		return v.state.Get(tx).Height
	})
}
