package chainsel

import (
	"context"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// savingEachBlock configures a chain that saves each state at its tip.
func savingEachBlock() Config[tallied] {
	cfg := config(store.NewMemory())
	cfg.States = shelf{saved: stm.NewVar(map[chain.BlockNo]tallied{})}
	cfg.SaveTip, cfg.SnapshotEvery = true, 1
	return cfg
}

// addAndSave waits after each block until its state is saved.
func addAndSave(t *testing.T, ctx context.Context, c *Chain[tallied], blocks []chain.Block) {
	for _, b := range blocks {
		add(t, ctx, c, b)
		require.NoError(t, stm.Await(ctx, func(tx *stm.Tx) bool { return c.Snapshot(tx) == b.Header.Tip() }))
	}
}

func TestOpenSnapshotsAreBounded(t *testing.T) {
	cfg := savingEachBlock()
	cfg.Encode, cfg.Decode = encodeTallied, decodeTallied
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		addAndSave(t, ctx, c, counted(1))
		for range 2 {
			var readers []io.Closer
			for range exportsMax {
				s, err := c.OpenSnapshotAt(ctx, 1)
				require.NoError(t, err)
				readers = append(readers, s.State.(io.Closer))
			}
			_, err := c.OpenSnapshotAt(ctx, 1)
			require.ErrorIs(t, err, ErrLimit)
			for _, r := range readers {
				require.NoError(t, r.Close())
			}
		}
	})
}

func TestStateThatIsGoneOrHasNoEncodingIsNotServed(t *testing.T) {
	open(t, savingEachBlock(), func(ctx context.Context, c *Chain[tallied]) {
		addAndSave(t, ctx, c, counted(10))
		_, err := c.OpenSnapshotAt(ctx, 10)
		require.ErrorIs(t, err, ErrNotFound)
		require.ErrorContains(t, err, "Config.Encode is missing")
		_, err = c.OpenSnapshotAt(ctx, 1)
		require.ErrorIs(t, err, ErrNotFound)
		require.ErrorContains(t, err, "no snapshot of block 1")
		_, err = databaseOf(c).keeper.pin(ctx, 1) // as if it was released after its manifest was read
		require.ErrorIs(t, err, ErrNotFound)
	})
}

func TestOfferIsChosenAgainAfterTheMeasurerHasRested(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		var m measurer
		until := env.ClockOf(ctx).Elapsed() + time.Minute
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
			m.offersRestUntil.Set(tx, until)
			return nil
		}))
		_, err := m.length(ctx, pass{forOffer: true})
		require.ErrorIs(t, err, errRested)
		return nil
	}).Err)
}

func TestSelectionWaitsForBlocksAndForASaveThatLags(t *testing.T) {
	blocks := run(genesis, 4, "a")
	for height, lags := range map[int]bool{2: false, 3: true} {
		cfg := savingEachBlock()
		cfg.Store, cfg.RetainStates = stored(t, height), 10
		c, sel, err := newChain(t.Context(), eraseConfig(cfg))
		require.NoError(t, err)
		waits := func(tx *stm.Tx) bool {
			_, err := newSelector(c, sel).take(tx)
			return err == stm.ErrRetry
		}
		require.True(t, query(t.Context(), waits))
		_, err = c.AddBlock(t.Context(), blocks[height])
		require.NoError(t, err)
		require.Equal(t, lags, query(t.Context(), waits))
		assign(t, c.command, new(command))
		require.False(t, query(t.Context(), waits), "a command waits for no save")
	}
}

func TestRolledBackBlockWhoseStateWasForgottenIsAppliedAgain(t *testing.T) {
	cfg := savingEachBlock()
	cfg.RetainStates, cfg.CompareHeaders = 10, byLength
	ours, fork := run(genesis, 4, "ours"), run(genesis, 3, "fork")
	last := slices.Concat(fork[:2], run(tipOf(fork[:2]), 3, "last"))
	// The switch back to ours starts from a state of the volatile part, so it recalls none.
	s := stepped(t, cfg, slices.Concat(ours[:2], fork, ours[2:], last[2:])...)
	require.Equal(t, stateAfter(last), s.sel.State)
}
