package blockstore

import (
	"context"

	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/stm"
)

// View says how far the application has come. The store can be ahead of it, since a block is
// stored before its Commit. One task changes it at a time, and any may read it.
type View struct {
	state       *stm.Var[blocks.State]
	executing   stm.Var[int64]
	prunedBelow stm.Var[int64]
}

// NewView returns a view with the zero state.
func NewView() *View {
	return &View{state: stm.NewVar(blocks.State{}).Label("abci.state")}
}

// State returns the state after the last Commit or filler.
func (v *View) State(tx *stm.Tx) blocks.State { return v.state.Get(tx) }

// Load is like State, outside a transaction.
func (v *View) Load(ctx context.Context) blocks.State { return v.state.Load(ctx) }

// Publish sets the state, even if ctx has ended.
func (v *View) Publish(ctx context.Context, s blocks.State) { v.state.Store(ctx, s) }

// Executing returns the last height that was given to FinalizeBlock, except in a replay.
func (v *View) Executing(ctx context.Context) int64 { return v.executing.Load(ctx) }

// SetExecuting must be called before FinalizeBlock.
func (v *View) SetExecuting(ctx context.Context, height int64) { v.executing.Store(ctx, height) }

// PrunedBelow returns the height below which blocks have been deleted since the start.
func (v *View) PrunedBelow(ctx context.Context) int64 { return v.prunedBelow.Load(ctx) }

// SetPrunedBelow must be called before the blocks are deleted.
func (v *View) SetPrunedBelow(ctx context.Context, height int64) {
	v.prunedBelow.Store(ctx, height)
}

// HeightAbove waits until a block above a height is committed, and returns the last height.
func (v *View) HeightAbove(ctx context.Context, height int64) (int64, error) {
	if err := ctx.Err(); err != nil { // a transaction notices it only when it waits
		return 0, err
	}
	return stm.Query(ctx, func(tx *stm.Tx) int64 {
		tx.Check(v.state.Get(tx).Height > height)
		return v.state.Get(tx).Height
	})
}
