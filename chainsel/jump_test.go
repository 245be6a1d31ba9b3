package chainsel

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// snapshotAfter returns the snapshot of the last of some blocks that start at the genesis.
func snapshotAfter(t *testing.T, blocks []chain.Block) chain.Snapshot {
	var state tallied
	for _, b := range blocks {
		var err error
		state, err = tally{}.Apply(state, b)
		require.NoError(t, err)
	}
	raw := slices.Concat(slices.Collect(encodeTallied(state))...)
	return chain.Snapshot{After: blocks[len(blocks)-1], Bytes: uint64(len(raw)), State: bytes.NewReader(raw)}
}

func TestRefusedJumpLeavesTheChainAsItWas(t *testing.T) {
	blocks, rival := counted(20), run(genesis, 20, "rival")
	cfg, _, _ := snapping(store.NewMemory())
	cfg.CheckHeader = func(h *chain.Header) error {
		if h.Tip() == tipOf(rival) {
			return errBad
		}
		return nil
	}
	otherBody, short := snapshotAfter(t, blocks), snapshotAfter(t, blocks)
	otherBody.After.Body = []byte("other")
	short.Bytes++
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, blocks[:8]...)
		for name, bad := range map[string]struct {
			snapshot chain.Snapshot
			want     error
		}{
			"no header":           {chain.Snapshot{}, ErrInvalid},
			"a refused header":    {snapshotAfter(t, rival), errBad},
			"another body":        {otherBody, ErrInvalid},
			"a short state":       {short, errBytes},
			"at the final height": {snapshotAfter(t, rival[:3]), ErrConflict},
		} {
			require.ErrorIs(t, c.Jump(ctx, bad.snapshot), bad.want, name)
			require.Equal(t, tipOf(blocks[:8]), query(ctx, c.Tip), name)
		}
		require.NoError(t, c.Jump(ctx, snapshotAfter(t, blocks)))
		require.Equal(t, 20, query(ctx, c.Selection).State.n)
	})
}

func TestJumpDoesNotUndoAFinalizedBlock(t *testing.T) {
	cfg, voted, rival := votedConfig(), run(genesis, 3, "voted"), run(genesis, 4, "rival")
	cfg.Encode, cfg.Decode = encodeTallied, decodeTallied
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, voted...)
		require.NoError(t, c.Finalize(ctx, voted[2]))
		require.ErrorIs(t, c.Jump(ctx, snapshotAfter(t, rival[:3])), ErrConflict)
	})
	require.ErrorIs(t, Jump(t.Context(), cfg, snapshotAfter(t, rival[:3])), ErrConflict)
	require.NoError(t, Jump(t.Context(), cfg, snapshotAfter(t, rival)))
}

func TestSnapshotsNeedDecode(t *testing.T) {
	cfg, blocks := config(store.NewMemory()), counted(2)
	require.ErrorIs(t, Begin(t.Context(), cfg, snapshotAfter(t, blocks)), errNoDecode)
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.Equal(t, errNoDecode, c.Jump(ctx, snapshotAfter(t, blocks)))
		require.Equal(t, Extended, add(t, ctx, c, blocks...).Verdict, "the chain goes on")
	})
}

func TestBlocksBelowAJumpAreDeletedInBoundedBatches(t *testing.T) {
	mem, largest := store.NewMemory(), 0
	cfg := config(watchedStore{mem, func(_ context.Context, b *store.Batch) { largest = max(largest, b.Len()) }})
	d, b := cfg.disk(), new(store.Batch)
	for n := range chain.BlockNo(pruneMax) {
		b.Put(d.Key('h', n), nil)
		b.Put(d.Key('b', n), nil)
	}
	require.NoError(t, applied(t.Context(), mem, b, store.Durable))
	require.NoError(t, deleteBelow(t.Context(), d, pruneMax))
	require.Empty(t, entries(t, mem))
	require.Equal(t, pruneMax, largest)
}

func TestTheEventOfAJumpHasBothTips(t *testing.T) {
	blocks := counted(20)
	cfg, traced, _ := snapping(store.NewMemory())
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, blocks[:8]...)
		require.NoError(t, c.Jump(ctx, snapshotAfter(t, blocks)))
	})
	require.Len(t, *traced, 1)
	require.Equal(t, Switch{From: tipOf(blocks[:8]), To: tipOf(blocks)}, (*traced)[0].Move)
}
