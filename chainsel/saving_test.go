package chainsel

import (
	"context"
	"io"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace"
)

func TestSnapshotsAreWrittenOnceAtIntervalsFromAJump(t *testing.T) {
	var events trace.Recorder[Event]
	cfg, blocks := compact(config(store.NewMemory())), counted(12)
	cfg.K, cfg.SnapshotEvery, cfg.Tracer = 1, 3, events.Tracer()
	require.NoError(t, simulate(cfg, func(ctx context.Context, _ *registry.Scope, c *Chain[tallied]) {
		require.NoError(t, c.Jump(ctx, compactSnapshot(blocks[:4])))
		for i, b := range blocks[4:] {
			add(t, ctx, c, b)
			pause(t, ctx)
			add(t, ctx, c, orphan(20+chain.BlockNo(i), "a round without a move"))
			pause(t, ctx)
		}
	}))
	ofSnapshots := slices.DeleteFunc(events.Events(), func(e Event) bool { return e.Snapshot == "" })
	require.Equal(t, []string{"used 4", "written 7", "written 10"}, outcomes(ofSnapshots))
}

func TestSnapshotReplacesThatOfARolledBackBlockAtItsHeight(t *testing.T) {
	cfg, rival := compact(snapshotsAtEnd(stored(t, 1))), afterBy(genesis, 2, "rival")
	cfg.CompareHeaders = func(a, b *chain.Header) int { return int(a.Slot()) - int(b.Slot()) }
	open(t, cfg, func(context.Context, *Chain[tallied]) {})
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.Equal(t, Switched, add(t, ctx, c, rival).Verdict)
	})
	require.Equal(t, rival.Header.Tip(), query(t.Context(), stepped(t, cfg).c.Snapshot))
}

func TestStateMayBeEncodedInNoBytes(t *testing.T) {
	cfg, blocks := config(stored(t, 2)), run(genesis, 2, "a")
	cfg.Encode = func(tallied) iter.Seq[[]byte] { return slices.Values([][]byte{}) }
	cfg.Decode = func(io.Reader, chain.Block) (tallied, error) { return tallied{n: 7}, nil }
	saveAt(t, cfg, blocks)
	require.Equal(t, tallied{n: 7}, stepped(t, cfg).sel.State)
}

func TestEncodingEndsWhenAChunkCannotBeWritten(t *testing.T) {
	cfg := compact(config(failing{store.NewMemory(), errBroken}))
	cfg.Encode = func(tallied) iter.Seq[[]byte] {
		return func(yield func([]byte) bool) { require.False(t, yield(padding)) }
	}
	require.ErrorIs(t, stepped(t, cfg).c.keeper.keep(t.Context(), new(snapshot[any])), errBroken)
}

// unreleasing is a set of states whose Release fails.
type unreleasing struct{ ledger.States[tallied] }

func (unreleasing) Release(context.Context, chain.BlockNo) error { return errBroken }

func TestFailureOfStatesIsReported(t *testing.T) {
	cfg := saving()
	unsaving := delayed{cfg.States.(shelf), func(context.Context) error { return errBroken }}
	for _, cfg.States = range []ledger.States[tallied]{unreleasing{cfg.States}, unsaving} {
		cfg.Store = store.NewMemory()
		at := chain.Tip{BlockNo: 2}
		require.ErrorIs(t, keeperWith(t, cfg, 1).keep(t.Context(), &snapshot[any]{at, tallied{}, 2}), errBroken)
	}
	require.Equal(t, []int{1}, snapshotsOf(t, cfg.Store.(*store.Memory)), "no manifest without its state")
	cfg.Store = store.NewMemory()
	err := Begin(t.Context(), compact(cfg), compactSnapshot(counted(1)))
	require.ErrorIs(t, err, errBroken)
	require.NotErrorIs(t, err, ErrInvalid)
}

// delayed is a shelf whose Save first calls a function.
type delayed struct {
	shelf
	before func(context.Context) error
}

func (d delayed) Save(ctx context.Context, at chain.Tip, s tallied) error {
	if err := d.before(ctx); err != nil {
		return err
	}
	return d.shelf.Save(ctx, at, s)
}

func TestLastSaveGetsThirtySecondsAndItsFailureIsOnlyTraced(t *testing.T) {
	for takes, want := range map[time.Duration]string{30*time.Second - 1: "written 1", 30*time.Second + 1: "unusable 1"} {
		var events trace.Recorder[Event]
		cfg := savingEachBlock()
		cfg.SnapshotAtEnd, cfg.SnapshotEvery, cfg.Tracer = true, 9, events.Tracer()
		cfg.States = delayed{cfg.States.(shelf), func(ctx context.Context) error { return env.Sleep(ctx, takes) }}
		require.NoError(t, simulate(cfg, func(ctx context.Context, _ *registry.Scope, c *Chain[tallied]) {
			add(t, ctx, c, counted(1)...)
		}))
		require.Equal(t, []string{want}, outcomes(events.Events()[1:]))
	}
}

func TestLastSnapshotLeavesAFailedOrClosedStoreToItsOwner(t *testing.T) {
	for cause, want := range map[error]error{store.ErrFailed: nil, store.ErrClosed: nil, errBroken: errBroken} {
		cfg := compact(snapshotsAtEnd(failing{stored(t, 1), cause}))
		_, err := reopen(cfg)
		require.ErrorIs(t, err, want)
	}
}

func TestFailedSelectionTaskSavesNoLastSnapshot(t *testing.T) {
	mem := stored(t, 1)
	cfg := compact(snapshotsAtEnd(mem))
	cfg.Ledger = refusingAt{2, ledger.ErrLocal}
	require.ErrorIs(t, simulate(cfg, func(ctx context.Context, _ *registry.Scope, c *Chain[tallied]) {
		added, err := c.AddBlock(ctx, run(genesis, 2, "a")[1])
		require.NoError(t, err)
		_, err = added.Wait(env.WithoutCancel(ctx))
		require.ErrorIs(t, err, ErrClosed)
		require.ErrorIs(t, err, ledger.ErrLocal, "the promise names the cause")
	}), ledger.ErrLocal)
	require.Empty(t, snapshotsOf(t, mem))
}

func TestSaveTipResumesWithItsIntervalAndOneState(t *testing.T) {
	cfg, blocks := savingEachBlock(), run(genesis, 5, "a")
	cfg.Store, cfg.SnapshotEvery, cfg.RetainStates = stored(t, 4), 3, 9
	saveAt(t, cfg, blocks[:2])
	s := stepped(t, cfg)
	require.Nil(t, s.c.keeper.due(s.sel))
	require.Equal(t, []any{nil, nil, nil, nil, stateAfter(blocks[:4])}, s.sel.states)
	require.Equal(t, &snapshot[any]{tipOf(blocks), stateAfter(blocks), 0}, query(t.Context(), dueIn(stepped(t, cfg, blocks[4]))))

	encoding := compact(cfg)
	cfg.SaveTip, encoding.States, encoding.Store = false, nil, stored(t, 4)
	for _, cfg := range []Config[tallied]{cfg, encoding} {
		_, known := stepped(t, cfg).sel.StateAt(blocks[2].Point())
		require.True(t, known, "without SaveTip or without States")
	}
}

func TestSaveNowSavesTheTipOnlyWhenItSaysSo(t *testing.T) {
	cfg, blocks := compact(snapshotsAtEnd(store.NewMemory())), counted(2)
	cfg.SaveNow = func(tip chain.Tip, s tallied) bool { return tip == tipOf(blocks) && s == stateAfter(blocks) }
	require.Nil(t, query(t.Context(), dueIn(stepped(t, cfg, blocks[0]))))
	require.Equal(t, tipOf(blocks), query(t.Context(), dueIn(stepped(t, cfg, blocks[1]))).at)
}

// dueIn returns a query for the snapshot that waits to be written.
func dueIn(s *selector[any]) func(*stm.Tx) *snapshot[any] {
	return func(tx *stm.Tx) *snapshot[any] {
		due, _ := s.c.keeper.next.Find(tx, struct{}{})
		return due
	}
}

func TestSlowSaveIsFollowedByTheNewestStateAndReleasesOnlyFinalOnes(t *testing.T) {
	cfg := savingEachBlock()
	states := cfg.States.(shelf)
	cfg.States = delayed{states, func(ctx context.Context) error { return env.Sleep(ctx, time.Second) }}
	require.NoError(t, simulate(cfg, func(ctx context.Context, _ *registry.Scope, c *Chain[tallied]) {
		for _, b := range counted(4) {
			add(t, ctx, c, b)
			pause(t, ctx)
		}
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.Zero(t, databaseOf(c).keeper.floor.Load(ctx), "a rollback can still need the genesis")
	}))
	require.Equal(t, []int{4, 1}, snapshotsOf(t, cfg.Store.(*store.Memory)))
}

func TestChunksGoWithTheirSnapshot(t *testing.T) {
	cfg, blocks := compact(config(stored(t, 3))), run(genesis, 3, "a")
	for i := range blocks {
		saveAt(t, cfg, blocks[:i+1])
	}
	_, err := cfg.Store.Get(cfg.disk().ChunkKey(1, 0))
	require.ErrorIs(t, err, store.ErrNotFound)
}

func TestTwoBlocksMayFollowASnapshotThatIsDue(t *testing.T) {
	cfg := savingEachBlock()
	cfg.SnapshotEvery, cfg.RetainStates = 10, 1
	c := stepped(t, cfg).c
	for n, want := range map[chain.BlockNo]bool{11: false, 12: true} {
		require.Equal(t, want, query(t.Context(), func(tx *stm.Tx) bool { return c.savingLags(tx, chain.Tip{BlockNo: n}) }))
	}
}
