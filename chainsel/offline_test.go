package chainsel

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/store"
)

// begunAt configures a chain that Begin has started after some blocks.
func begunAt(t *testing.T, cfg Config[tallied], blocks []chain.Block) Config[tallied] {
	cfg = compact(cfg)
	require.NoError(t, Begin(t.Context(), cfg, compactSnapshot(blocks)))
	return cfg
}

func TestFunctionsOnAClosedChainReportEveryFailureOfTheStore(t *testing.T) {
	ctx := t.Context()
	for name, c := range map[string]struct {
		content *store.Memory
		call    func(Config[tallied]) error
	}{
		"Begin": {store.NewMemory(), func(cfg Config[tallied]) error { return Begin(ctx, cfg, compactSnapshot(counted(2))) }},
		"Jump": {begunAt(t, votedConfig(), counted(2)).Store.(*store.Memory), func(cfg Config[tallied]) error {
			return Jump(ctx, cfg, compactSnapshot(counted(4)))
		}},
		"Rewind": {stored(t, 2), func(cfg Config[tallied]) error {
			_, err := Rewind(ctx, cfg, 0, 1)
			return err
		}},
		"StoredState": {stored(t, 2), func(cfg Config[tallied]) error {
			_, _, err := StoredState(ctx, cfg, 2)
			return err
		}},
	} {
		require.ErrorContains(t, c.call(Config[tallied]{}), "Config.K", name)
		for _, how := range []string{failedRead, refusedWrite, failedWrite} {
			for n := 1; ; n++ {
				st := &faulty{Store: c.content.Reopen(), how: how, left: n}
				cfg := compact(config(st))
				err := c.call(cfg)
				if st.left > 0 {
					require.NoError(t, err, name)
					break
				}
				require.ErrorIs(t, err, errBroken, "%s, %s: %d", name, how, n)
				require.NotErrorIs(t, err, ErrInvalid, "%s, %s: %d", name, how, n)
				require.NoError(t, c.call(cfg), "the second attempt of %s, %s: %d", name, how, n)
			}
		}
	}
}

func TestBeginBlamesTheSnapshotOnlyForItsOwnFaults(t *testing.T) {
	for _, cause := range []error{errBad, ledger.ErrLocal, context.Canceled} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		cfg := compact(saving())
		cfg.Decode = func(io.Reader, chain.Block) (tallied, error) {
			if cause == context.Canceled {
				cancel()
				return tallied{}, io.ErrUnexpectedEOF
			}
			return tallied{}, cause
		}
		err := Begin(ctx, cfg, compactSnapshot(counted(2)))
		require.ErrorIs(t, err, cause)
		require.Equal(t, cause == errBad, errors.Is(err, ErrInvalid), cause)
		require.Empty(t, cfg.States.(shelf).saved.Load(t.Context()))
		begun, err := Begun(cfg)
		require.NoError(t, err)
		require.False(t, begun)
	}
}

func TestBeginWaitsForEachChunkAndDeletesThoseOfAnEarlierAttempt(t *testing.T) {
	mem := store.NewMemory()
	left := disk.Chain{}.ChunkKey(9, 0)
	put(t, mem, left, []byte("chunk"))
	var levels []store.Durability
	cfg := begunAt(t, config(&faulty{Store: mem, observe: func(_ *store.Batch, d store.Durability) {
		levels = append(levels, d)
	}}), counted(2))
	require.Equal(t, []store.Durability{store.Written, store.Durable}, levels[1:])
	_, err := mem.Get(left)
	require.ErrorIs(t, err, store.ErrNotFound)
	begun, err := Begun(cfg)
	require.NoError(t, err)
	require.True(t, begun)
}

func TestBeginSavesTheStateInStatesAlone(t *testing.T) {
	blocks := counted(4)
	cfg := begunAt(t, saving(), blocks)
	snapshots, err := cfg.disk().Snapshots()
	require.NoError(t, err)
	require.Zero(t, snapshots[0].Bytes)
	require.Equal(t, stateAfter(blocks), stepped(t, cfg).sel.State)
	_, state, err := StoredState(t.Context(), cfg, 4)
	require.NoError(t, err)
	require.Equal(t, stateAfter(blocks), state)
}

func TestJumpFinishesAnInterruptedJump(t *testing.T) {
	mem, blocks := stored(t, 3), counted(6)
	cfg := compact(config(&faulty{Store: mem, how: refusedWrite, left: 3})) // after the chunk and the commit
	require.ErrorIs(t, Jump(t.Context(), cfg, compactSnapshot(blocks)), errBroken)
	require.ErrorIs(t, Jump(t.Context(), cfg, chain.Snapshot{}), ErrInvalid)
	require.ErrorIs(t, Jump(t.Context(), cfg, compactSnapshot(run(genesis, 6, "rival"))), ErrConflict)
	require.NoError(t, Jump(t.Context(), cfg, chain.Snapshot{After: blocks[5]}), "the state is not read again")
	require.Equal(t, entries(t, begunAt(t, config(store.NewMemory()), blocks).Store.(*store.Memory)), entries(t, mem))
}

func TestRewindKeepsTheBaseAndChangesNothingIfTheLedgerFails(t *testing.T) {
	blocks := counted(12)
	cfg := begunAt(t, config(store.NewMemory()), blocks[:2])
	stepped(t, cfg, blocks[2:]...)
	before, refusing := entries(t, cfg.Store.(*store.Memory)), cfg
	refusing.Ledger = refusingAt{8, errBad}
	_, err := Rewind(t.Context(), refusing, 2, 9)
	require.ErrorIs(t, err, ErrRejected)
	_, err = Rewind(t.Context(), cfg, 1, 9)
	require.ErrorIs(t, err, ErrNotFound)
	require.ErrorContains(t, err, "the oldest saved state is that of height 2")
	require.Equal(t, before, entries(t, cfg.Store.(*store.Memory)))

	_, err = Rewind(t.Context(), cfg, 2, 9)
	require.NoError(t, err)
	ends, _, err := cfg.disk().Ends()
	require.NoError(t, err)
	require.Equal(t, disk.Ends{Base: 2, Anchor: 7, Tip: tipOf(blocks[:9])}, ends)
}

func TestStoredStateIsNeverMadeUp(t *testing.T) {
	ctx, mem := t.Context(), stored(t, 3)
	_, _, err := StoredState(ctx, config(mem), 4)
	require.ErrorIs(t, err, ErrNotFound)

	stopped, stop := context.WithCancel(ctx)
	stop()
	_, _, err = StoredState(stopped, config(mem), 3)
	require.ErrorIs(t, err, context.Canceled)

	cfg := saving()
	cfg.Store, cfg.States = mem, shelf{saved: cfg.States.(shelf).saved, fail: ledger.ErrLocal}
	saveAt(t, cfg, run(genesis, 3, "a"))
	_, _, err = StoredState(ctx, cfg, 3)
	require.ErrorIs(t, err, ledger.ErrLocal, "a failure of this machine is no reason to replay")

	stranger := run(genesis, 2, "stranger")[1]
	put(t, mem, cfg.disk().Key('h', 2), stranger.Header.Bytes())
	put(t, mem, cfg.disk().Key('b', 2), stranger.Body)
	_, _, err = StoredState(ctx, config(mem), 2)
	require.ErrorIs(t, err, chain.ErrNotNext)
}
