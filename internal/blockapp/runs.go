package blockapp

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/blockrun"
	"github.com/synodkit/synod/stm"
)

var _ blockrun.App = (*App)(nil)

// RunMax implements blockrun.App.
func (a *App) RunMax() int { return min(a.chain.RunMax(), blockrun.BlocksMax) }

// BlockInRun implements blockrun.App for payloads that are blocks.
func (a *App) BlockInRun(ctx context.Context, earlier []chain.Block, d consensus.Decided) (chain.Block, []byte, error) {
	b, malformed := BlockOf(d.Payload)
	if _, next := a.ParentInRun(ctx, earlier, d.Height); !next || malformed != nil {
		return chain.Block{}, nil, nil
	}
	return b, StateInRun(b), nil
}

// ParentInRun returns the last of the earlier blocks of a run, or else the tip. It reports whether that
// is the block before a height, which it is not if a crash has left the chain ahead of the decision log.
func (a *App) ParentInRun(ctx context.Context, earlier []chain.Block, height uint64) (parent chain.Tip, next bool) {
	if len(earlier) > 0 {
		parent = earlier[len(earlier)-1].Header.Tip()
	} else {
		parent = stm.Peek(ctx, a.chain.Tip)
	}
	return parent, uint64(parent.BlockNo)+1 == height
}

// StateInRun returns the Outcome.State of a block, or nil if the block changes the validators.
func StateInRun(b chain.Block) []byte {
	if len(b.Header.Proof()) > 0 {
		return nil
	}
	return SnapshotOf(b.Header.Tip()).State
}

// ApplyRun implements blockrun.App.
func (a *App) ApplyRun(ctx context.Context, blocks []chain.Block) (int, error) {
	taken, err := a.chain.Extend(ctx, blocks)
	if taken > 0 {
		a.Applied = blocks[taken-1].Header.Tip()
		a.stale.Decided(ctx, uint64(a.Applied.BlockNo))
	}
	return taken, err
}
