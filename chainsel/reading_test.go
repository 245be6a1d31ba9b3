package chainsel

import (
	"context"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// The first block of the fragment is not final, however a follower has come to stand on it.
func TestFollowerLeavesTheOldestBlockThatCanBeRolledBack(t *testing.T) {
	ours := run(genesis, 2, "ours")
	for at := range ours {
		open(t, config(store.NewMemory()), func(ctx context.Context, c *Chain[tallied]) {
			f, err := c.NewFollower(ctx)
			require.NoError(t, err)
			next := func(tx *stm.Tx) chain.Point {
				step, _ := f.Next(tx)
				return step.To
			}
			add(t, ctx, c, ours...)
			require.True(t, query(ctx, func(tx *stm.Tx) bool {
				_, found := f.Intersect(tx, []chain.Point{ours[at].Point()})
				return found
			}))
			if at > 0 {
				add(t, ctx, c, run(tipOf(ours[:1]), 2, "fork")...)
				require.Equal(t, ours[0].Point(), query(ctx, next))
			}
			add(t, ctx, c, run(genesis, 9, "rival")...)
			require.Equal(t, genesis.Point, query(ctx, next))
		})
	}
}

func TestIntersectDiscardsHeadersThatWereReadAhead(t *testing.T) {
	ctx, blocks := t.Context(), run(genesis, 12, "a") // the anchor is blocks[6]
	c := stepped(t, config(store.NewMemory()), blocks...).c
	f, err := c.NewFollower(ctx)
	require.NoError(t, err)
	for _, at := range []int{0, 3, 1} { // each step reads ahead to the anchor
		require.True(t, query(ctx, func(tx *stm.Tx) bool {
			_, found := f.Intersect(tx, []chain.Point{blocks[at].Point()})
			return found
		}))
		next := query(ctx, func(tx *stm.Tx) chain.Point {
			step, _ := f.Next(tx)
			return step.To
		})
		require.NoError(t, c.failed.Load(ctx))
		require.Equal(t, blocks[at+1].Point(), next)
	}
}

func TestClosedOrPrunedFollowerSaysSoAndFailsNothing(t *testing.T) {
	ctx, blocks := t.Context(), run(genesis, 8, "a")
	for _, want := range []error{ErrClosed, ErrPruned} {
		c := stepped(t, config(store.NewMemory()), blocks...).c
		f, err := c.NewFollower(ctx)
		require.NoError(t, err)
		if want == ErrClosed {
			require.NoError(t, f.Close(ctx))
		} else {
			assign(t, c.base, tipOf(blocks[:1]))
		}
		require.ErrorIs(t, stepError(ctx, f), want)
		require.NoError(t, c.failed.Load(ctx))
	}
}

func TestFollowerReadsABoundedNumberOfHeadersAhead(t *testing.T) {
	c := stepped(t, config(store.NewMemory()), run(genesis, followAhead+10, "a")...).c
	f, err := c.NewFollower(t.Context())
	require.NoError(t, err)
	require.Len(t, query(t.Context(), func(tx *stm.Tx) []*chain.Header {
		_, _ = f.Next(tx)
		return f.at.Get(tx).ahead
	}), followAhead-1)
}

func TestRangeOfStoredBlocksIsBounded(t *testing.T) {
	cfg, blocks := config(store.NewMemory()), run(genesis, 270, "a")
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, blocks...)
		for last, want := range map[int]error{255: nil, 256: ErrLimit} {
			_, err := collect(ctx, c, blocks[0].Point(), blocks[last].Point())
			require.ErrorIs(t, err, want)
		}
	})
}

func TestMissingBodyIsCorruptionUnlessItWasPruned(t *testing.T) {
	ctx, cfg, blocks := t.Context(), config(store.NewMemory()), run(genesis, 9, "a")
	c := stepped(t, cfg, blocks...).c // the anchor is block 4
	assign(t, c.base, tipOf(blocks[:2]))
	for n := chain.BlockNo(1); n <= 5; n++ {
		want := disk.ErrCorrupt
		if n == 1 {
			want = ErrNotFound
		}
		b := new(store.Batch)
		b.Delete(c.disk.Key('b', n))
		require.NoError(t, applied(ctx, cfg.Store, b, store.Durable))
		_, err := c.BlockAt(ctx, n)
		require.ErrorIs(t, err, want, "block %d", n)
		_, err = c.body(ctx, blocks[n-1].Header) // as if its header was read before the pruning
		require.ErrorIs(t, err, want, "block %d", n)
	}
}

func TestServedBlocksAreBoundedInNumber(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		for _, body := range [][]byte{{1}, padding} {
			count := servedBytesMax/max(len(body), servedEntryBytes) + 1
			served, reads := newServedCache(), 0
			for i := range 2 * count {
				key := chain.Hash{byte(i % count), byte(i % count >> 8)}
				_, err := served.Get(ctx, key, func(context.Context) (chain.Block, error) {
					reads++
					return chain.Block{Body: body}, nil
				})
				require.NoError(t, err)
			}
			require.Greater(t, reads, count)
		}
		return nil
	}).Err)
}

func TestStateAtReplaysFromTheGenesisOnlyOnAYoungChain(t *testing.T) {
	cfg, blocks := config(store.NewMemory()), run(genesis, 20, "a")
	cfg.SnapshotEvery = 4
	c := stepped(t, cfg, blocks...).c
	for _, row := range []struct {
		n, floor chain.BlockNo
		want     error
	}{{7, 7, nil}, {8, 0, ErrNotFound}, {7, 8, ErrNotFound}, {14, 0, ErrNotFound}, {15, 0, nil}, {20, 0, nil}, {21, 0, ErrNotFound}} {
		assign(t, c.keeper.floor, row.floor)
		at, state, err := c.stateAt(t.Context(), row.n)
		require.ErrorIs(t, err, row.want, "%v", row)
		if err == nil {
			require.Equal(t, tipOf(blocks[:row.n]), at)
			require.EqualValues(t, row.n, state.(tallied).n)
		}
	}
}

func TestStoredStatesOfABegunChainStartAtItsSnapshot(t *testing.T) {
	cfg, _, _ := snapping(store.NewMemory())
	require.NoError(t, Begin(t.Context(), cfg, snapshotAfter(t, counted(4))))
	for n, want := range map[chain.BlockNo]error{3: ErrNotFound, 4: nil} {
		_, _, err := StoredState(t.Context(), cfg, n)
		require.ErrorIs(t, err, want)
	}
}

func TestSelectionKeepsItsStatesUnlessTheyCanBeComputed(t *testing.T) {
	blocks := run(genesis, 2, "a")
	for retained, want := range []bool{true, false} {
		cfg := savingEachBlock()
		cfg.RetainStates = retained
		_, known := stepped(t, cfg, blocks...).sel.StateAt(blocks[0].Point())
		require.Equal(t, want, known)
	}
}

func TestStatesBeforeTheLastSnapshotAreComputedOnlyForAFork(t *testing.T) {
	cfg, count, blocks := endedAtEight(t), 0, counted(10)
	cfg.Ledger = countingLedger{&count}
	s := stepped(t, cfg)
	inOneRound(t, s, blocks[8:]...)
	require.Equal(t, 2, count)
	for i, b := range blocks {
		_, known := s.sel.StateAt(b.Point())
		require.Equal(t, i >= 7, known, "block %d", i+1)
	}
	require.NoError(t, s.recall(t.Context()))
	for i, b := range blocks[4:] { // from the anchor on
		state, _ := s.sel.StateAt(b.Point())
		require.Equal(t, 5+i, state.(tallied).n)
	}
}

func TestOpenAppliesEachBlockOfALongChainOnce(t *testing.T) {
	cfg, count, blocks := votedConfig(), 0, run(genesis, readAhead+2, "a")
	last := len(blocks) - 1
	batch := cfg.disk().Move(0, 0, blocks[:last], chain.BlockNo(last-2))
	require.NoError(t, applied(t.Context(), cfg.Store, batch, store.Durable))
	cfg.Ledger = countingLedger{&count}
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.Equal(t, Extended, add(t, ctx, c, blocks[last]).Verdict)
		require.Equal(t, len(blocks), count)
	})
}

func TestWholeChainIsReplayedIfTheLedgerRejectsItsSnapshot(t *testing.T) {
	cfg := endedAtEight(t)
	cfg.Decode = func(io.Reader, chain.Block) (tallied, error) { return tallied{}, errBad }
	require.Equal(t, tipOf(counted(8)), stepped(t, cfg).sel.Tip())
}

func TestRewindToTheTipDropsOnlySnapshotsAboveItsHeight(t *testing.T) {
	cfg := endedAtEight(t)
	for height, want := range map[chain.BlockNo]string{1: "want 3 or more", 6: "want 6 or more"} {
		_, err := Rewind(t.Context(), cfg, height, 2)
		require.ErrorContains(t, err, want)
	}
	for below, want := range [][]int{{8}, nil} {
		tip, err := Rewind(t.Context(), cfg, chain.BlockNo(8-below), 8)
		require.NoError(t, err)
		require.Equal(t, tipOf(counted(8)), tip)
		require.Equal(t, want, snapshotsOf(t, cfg.Store.(*store.Memory)))
	}
}

func TestJumpBelowTheTipMustStayAboveTheAnchor(t *testing.T) {
	cfg, rival := endedAtEight(t), run(genesis, 4, "rival")
	require.ErrorIs(t, Jump(t.Context(), cfg, snapshotAfter(t, rival[:3])), ErrConflict)
	require.NoError(t, Jump(t.Context(), cfg, snapshotAfter(t, rival)))
	require.Equal(t, tipOf(rival), stepped(t, cfg).sel.Tip())
	require.Equal(t, []int{4}, snapshotsOf(t, cfg.Store.(*store.Memory)), "that of the old tip is gone")
}

func TestReadThatPruningOvertakesFindsNothing(t *testing.T) {
	ctx, blocks := t.Context(), counted(8)
	cfg := saving()
	cfg.Retain = 1
	var s *selector[any]
	cfg.Store = watchedStore{cfg.Store, func(context.Context, *store.Batch) {
		if s != nil {
			_, err := s.c.At(ctx, 1)
			require.ErrorIs(t, err, ErrNotFound, "as soon as the deletion begins")
		}
	}}
	s = stepped(t, cfg, blocks...)
	assign(t, s.c.keeper.floor, 3)
	_, err := readStored(ctx, s.c, func(d disk.Chain) (*chain.Header, error) {
		require.NoError(t, s.prune(ctx))
		return s.c.at(ctx, d.Base, 1)
	})
	require.ErrorIs(t, err, ErrNotFound)
	require.NotErrorIs(t, err, disk.ErrCorrupt)

	f, err := s.c.NewFollower(ctx)
	require.NoError(t, err)
	require.False(t, query(ctx, func(tx *stm.Tx) bool {
		_, found := f.Intersect(tx, []chain.Point{blocks[0].Point()})
		return found
	}))
	require.NoError(t, s.c.failed.Load(ctx))
	require.NoError(t, f.Close(ctx))
	require.ErrorIs(t, stepError(ctx, f), ErrClosed)
}

func TestBlockThatWasReplacedIsNotServedInItsPlace(t *testing.T) {
	ours := run(genesis, 8, "ours")
	c := stepped(t, config(store.NewMemory()), ours...).c
	for _, gone := range []chain.Block{after(genesis, "gone"), after(tipOf(ours[:6]), "gone"), after(tipOf(ours), "gone")} {
		_, err := c.body(t.Context(), gone.Header)
		require.ErrorIs(t, err, ErrNotFound)
	}
}

func TestFollowerFarBehindRollsBackToTheStoredChain(t *testing.T) {
	ctx, ours := t.Context(), run(genesis, 4, "ours")
	rival := slices.Concat(ours[:2], run(tipOf(ours[:2]), 8, "rival"))
	st := &faulty{Store: store.NewMemory(), how: failedRead}
	s := stepped(t, config(st), ours...)
	f, err := s.c.NewFollower(ctx)
	require.NoError(t, err)
	next := func(tx *stm.Tx) chain.Point {
		step, _ := f.Next(tx)
		return step.To
	}
	for range ours {
		query(ctx, next)
	}
	inOneRound(t, s, rival[2:]...)
	next = func(tx *stm.Tx) chain.Point {
		step, err := f.Next(tx)
		require.Equal(t, err == nil, step.Tip == tipOf(rival))
		return step.To
	}
	st.left = 1
	require.Zero(t, query(ctx, next))
	require.ErrorIs(t, s.c.failed.Load(ctx), errBroken)
	for _, b := range rival[1:] {
		require.Equal(t, b.Point(), query(ctx, next))
	}
}

func TestRangeEndsWithTheCauseOfItsContext(t *testing.T) {
	blocks := counted(1)
	c := &Chain[tallied]{stepped(t, config(store.NewMemory()), blocks...).c}
	ctx, stop := context.WithCancelCause(t.Context())
	stop(errDone)
	_, err := c.Block(ctx, blocks[0].Point())
	require.ErrorIs(t, err, errDone)
}
