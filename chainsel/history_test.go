package chainsel

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/store"
)

// endedAtEight configures a stored chain of eight blocks, three of them final, with a snapshot of its tip.
func endedAtEight(t *testing.T) Config[tallied] {
	cfg := snapshotsAtEnd(store.NewMemory())
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) { add(t, ctx, c, counted(8)...) })
	return cfg
}

func TestStoredStateUsesOnlySnapshotsThatItCan(t *testing.T) {
	cfg := endedAtEight(t)
	_, state, err := StoredState(t.Context(), cfg, 7)
	require.NoError(t, err)
	require.Equal(t, 7, state.n, "the snapshot is too new")
	_, state, err = StoredState(t.Context(), config(cfg.Store), 8)
	require.NoError(t, err)
	require.Equal(t, 8, state.n, "Decode is missing")
	_, _, err = StoredState(t.Context(), config(store.NewMemory()), 0)
	require.ErrorIs(t, err, ErrNotFound)
}

func TestRewindKeepsFinalBlocksAndThoseUpToItsHeight(t *testing.T) {
	cfg := endedAtEight(t)
	for _, c := range []struct {
		height, last chain.BlockNo
		want         error
	}{{1, 2, ErrLimit}, {6, 5, ErrLimit}, {1, 9, ErrNotFound}, {1, 3, nil}} {
		_, err := Rewind(t.Context(), cfg, c.height, c.last)
		require.ErrorIs(t, err, c.want, "height %d, last %d", c.height, c.last)
	}
	tip, err := reopen(cfg)
	require.NoError(t, err)
	require.Equal(t, tipOf(counted(3)), tip)
}

func TestBegunChainNeverFallsBackToTheGenesis(t *testing.T) {
	cfg, _, _ := snapping(store.NewMemory())
	require.NoError(t, Begin(t.Context(), cfg, snapshotAfter(t, counted(4))))
	d := cfg.disk()
	d.Base = 4
	_, state, err := stateBefore(t.Context(), &cfg, d, 4)
	require.NoError(t, err)
	require.Equal(t, 4, state.n)

	cfg.Decode = func(io.Reader, chain.Block) (tallied, error) { return tallied{}, errBad }
	_, _, err = stateBefore(t.Context(), &cfg, d, 4)
	require.ErrorIs(t, err, ErrRejected)
	_, err = reopen(cfg)
	require.ErrorIs(t, err, ErrRejected)
	require.NotErrorIs(t, err, disk.ErrCorrupt, "the ledger has changed, not the store")
}
