package hosted

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/internal/blockrun"
	"github.com/synodkit/synod/stm"
)

var _ blockrun.App = (*app)(nil)

// RunMax implements blockrun.App.
func (a *app) RunMax() int {
	if a.selectsUndecided {
		return 1
	}
	if a.core != nil { // its pool reads the blocks that it has skipped
		return blockrun.BlocksMax
	}
	return min(a.chain.K(), blockrun.BlocksMax)
}

// BlockInRun implements blockrun.App for payloads that are blocks.
func (a *app) BlockInRun(ctx context.Context, earlier []chain.Block, d consensus.Decided) (chain.Block, []byte, error) {
	b, malformed := blockapp.BlockOf(d.Payload)
	if _, next := a.ParentInRun(ctx, earlier, d.Height); !next || malformed != nil {
		return chain.Block{}, nil, nil
	}
	return b, stateInRun(b), nil
}

// ParentInRun returns the last of the earlier blocks of a run, or else the tip. It reports whether that
// is the block before a height, which it is not if a crash has left the chain ahead of the decision log.
func (a *app) ParentInRun(ctx context.Context, earlier []chain.Block, height uint64) (parent chain.Tip, next bool) {
	var err error // of ctx, which Apply then reports
	if len(earlier) > 0 {
		parent = earlier[len(earlier)-1].Header.Tip()
	} else {
		parent, err = stm.Query(ctx, a.tip)
	}
	return parent, err == nil && uint64(parent.BlockNo)+1 == height
}

// stateInRun returns the Outcome.State of a block, or nil if the block changes the validators.
func stateInRun(b chain.Block) []byte {
	if len(b.Header.Proof()) > 0 {
		return nil
	}
	return snapshotOf(b.Header.Tip()).State
}

// ApplyRun implements blockrun.App. It stops before a block that needs Apply, as an invalid one does.
func (a *app) ApplyRun(ctx context.Context, blocks []chain.Block) (int, error) {
	taken, err := a.chain.AppendRun(ctx, blocks)
	if taken > 0 {
		a.applied = blocks[taken-1].Header.Tip()
		a.stale.Decided(ctx, uint64(a.applied.BlockNo))
	}
	return taken, err
}
