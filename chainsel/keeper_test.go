package chainsel

import (
	"context"
	"io"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// saving configures a chain that keeps its states in a shelf.
func saving() Config[tallied] {
	cfg := savingEachBlock()
	cfg.SaveTip = false
	return cfg
}

// keeperWith returns a keeper whose store holds the manifests of some heights.
func keeperWith(t *testing.T, cfg Config[tallied], heights ...chain.BlockNo) *keeper[any] {
	k, b := stepped(t, cfg).c.keeper, new(store.Batch)
	for _, n := range heights {
		k.disk.Keep(b, disk.Snapshot{At: chain.Tip{BlockNo: n}})
	}
	require.NoError(t, applied(t.Context(), cfg.Store, b, store.Durable))
	return k
}

// offersOf returns offers that never end.
func offersOf(heights ...chain.BlockNo) (offers []standingOffer) {
	for _, n := range heights {
		offers = append(offers, standingOffer{chain.Tip{BlockNo: n}, math.MaxInt64, math.MaxInt64})
	}
	return offers
}

func TestWhichSnapshotsANewOneLeaves(t *testing.T) {
	for name, c := range map[string]struct {
		stored               []chain.BlockNo
		at, anchor, floor    chain.BlockNo
		retainStates, retain int
		want                 []int
	}{
		"the oldest above the anchor":   {stored: []chain.BlockNo{9, 8, 5}, at: 10, anchor: 5, want: []int{10, 8, 5}},
		"one at the anchor is final":    {stored: []chain.BlockNo{5, 4, 3}, at: 10, anchor: 5, want: []int{10, 5, 4}},
		"as many as RetainStates need":  {stored: []chain.BlockNo{25, 20, 15}, at: 30, anchor: 30, retainStates: 10, want: []int{30, 25, 20}},
		"a lower Retain counts":         {stored: []chain.BlockNo{25, 20, 15}, at: 30, anchor: 30, retainStates: 99, retain: 10, want: []int{30, 25, 20}},
		"the next is one too new":       {stored: []chain.BlockNo{25, 20, 15}, at: 30, anchor: 30, retainStates: 6, want: []int{30, 25, 20}},
		"the same height again":         {stored: []chain.BlockNo{10, 5}, at: 10, anchor: 10, want: []int{10, 5}},
		"all that are newer":            {stored: []chain.BlockNo{9, 8, 3}, at: 5, anchor: 5, want: []int{9, 8, 5, 3}},
		"RetainStates above the anchor": {stored: []chain.BlockNo{9, 8}, at: 10, anchor: 5, retainStates: 3, want: []int{10, 9, 8}},
		"a jump has passed it":          {at: 4, anchor: 4, floor: 5},
		"a jump has reached it":         {at: 5, anchor: 5, floor: 5, want: []int{5}},
	} {
		cfg := saving()
		cfg.RetainStates, cfg.Retain = c.retainStates, c.retain
		k := keeperWith(t, cfg, c.stored...)
		assign(t, k.floor, c.floor)
		require.NoError(t, k.keepUnlessPassed(t.Context(), &snapshot[any]{chain.Tip{BlockNo: c.at}, tallied{}, c.anchor}))
		require.Equal(t, c.want, snapshotsOf(t, cfg.Store.(*store.Memory)), name)
	}
}

func TestFloorIsTheOldestStateThatIsNeeded(t *testing.T) {
	for name, c := range map[string]struct {
		exported, offered   []chain.BlockNo
		anchor, floor, want chain.BlockNo
	}{
		"only one final snapshot":  {anchor: 19},
		"the older snapshot":       {anchor: 20, want: 10},
		"newer states are served":  {exported: []chain.BlockNo{20}, offered: []chain.BlockNo{15}, anchor: 20, want: 10},
		"an older one is served":   {exported: []chain.BlockNo{5}, anchor: 20, want: 5},
		"an offer at the floor":    {offered: []chain.BlockNo{5}, anchor: 20, floor: 5, want: 5},
		"an offer below the floor": {offered: []chain.BlockNo{4}, anchor: 20, floor: 5, want: 10},
	} {
		k := keeperWith(t, saving(), 20, 10)
		assign(t, k.floor, c.floor)
		assign(t, k.exports, c.exported)
		assign(t, &k.measurer.offers, offersOf(c.offered...))
		require.NoError(t, k.release(t.Context(), c.anchor))
		require.Equal(t, c.want, k.floor.Load(t.Context()), name)
	}
}

func TestPruningStopsAtRetainAndAtTheFloor(t *testing.T) {
	for _, c := range []struct {
		retain      int
		floor, want chain.BlockNo
	}{{0, 3, 0}, {9, 3, 0}, {8, 3, 0}, {7, 3, 1}, {2, 3, 3}, {2, 0, 0}} {
		cfg := saving()
		cfg.Retain = c.retain
		s := stepped(t, cfg, counted(8)...)
		assign(t, s.c.keeper.floor, c.floor)
		require.NoError(t, s.prune(t.Context()), "%v", c)
		require.Equal(t, c.want, query(t.Context(), s.c.Base).BlockNo, "%v", c)
	}
}

func TestPruningStopsAtKeepFrom(t *testing.T) {
	from, cfg := new(stm.Var[chain.BlockNo]), saving()
	cfg.Retain, cfg.KeepFrom = 2, from.Get
	s := stepped(t, cfg, counted(8)...)
	assign(t, s.c.keeper.floor, 8)
	for _, c := range []struct{ from, want chain.BlockNo }{{0, 0}, {3, 3}, {1, 3}, {math.MaxUint64, 6}} {
		assign(t, from, c.from)
		require.NoError(t, s.prune(t.Context()), "%v", c)
		require.Equal(t, c.want, query(t.Context(), s.c.Base).BlockNo, "%v", c)
	}
}

func TestLongHistoryIsPrunedInSteps(t *testing.T) {
	cfg := saving()
	cfg.Retain = 1
	s := stepped(t, cfg)
	s.sel = newSelection[any](chain.Tip{BlockNo: 4 * pruneMax}, nil)
	assign(t, s.c.keeper.floor, 3*pruneMax)
	for _, n := range []chain.BlockNo{pruneMax, 2 * pruneMax} {
		base := []chain.Block{blockOf(chain.Fields{BlockNo: n}, "")} // the only header that pruning reads
		require.NoError(t, applied(t.Context(), cfg.Store, s.c.disk.Move(0, 0, base, 0), store.Durable))
		require.NoError(t, s.prune(t.Context()))
		require.Equal(t, tipOf(base), query(t.Context(), s.c.Base))
	}
}

func TestWhenNoSnapshotIsDue(t *testing.T) {
	plain := config(store.NewMemory())
	plain.SnapshotEvery = 1
	require.Zero(t, stepped(t, plain, counted(8)...).c.keeper.last, "without a codec")

	cfg := endedAtEight(t)
	cfg.SnapshotEvery = 1
	blocks := counted(13)
	require.EqualValues(t, 3, stepped(t, cfg, blocks[8:12]...).c.keeper.last, "while the anchor's state is unknown")
	require.EqualValues(t, 8, stepped(t, cfg, blocks[12]).c.keeper.last)

	halting := snapshotsAtEnd(store.NewMemory())
	halting.SaveNow = func(chain.Tip, tallied) bool { return true }
	s := stepped(t, halting, blocks[0])
	require.EqualValues(t, 1, s.c.keeper.last)
	require.Nil(t, s.c.keeper.due(s.sel), "twice for one tip")
}

func TestEndOfARunSavesOnlyANewTip(t *testing.T) {
	for name, c := range map[string]struct {
		cfg    Config[tallied]
		failed bool
	}{
		"the genesis":     {cfg: snapshotsAtEnd(store.NewMemory())},
		"saved before":    {cfg: endedAtEight(t)},
		"after a failure": {cfg: snapshotsAtEnd(stored(t, 2)), failed: true},
	} {
		st := &recording{Store: c.cfg.Store}
		c.cfg.Store = st
		s := stepped(t, c.cfg)
		if c.failed {
			s.sel = nil
		}
		require.NoError(t, registry.Run(t.Context(), func(_ context.Context, scope *registry.Scope) error {
			return s.c.keeper.atEnd(scope, func() *selection[any] { return s.sel })
		}), name)
		require.Zero(t, len(st.batches), name)
	}
}

func TestOfferedSnapshotIsFinalAndHasItsDepth(t *testing.T) {
	ctx, cfg, blocks := t.Context(), endedAtEight(t), counted(16)
	added := 8
	for _, c := range []struct {
		tip, depth int
		want       error
	}{{12, 0, ErrNotFound}, {13, 0, nil}, {13, -1, ErrNotFound}, {13, 5, nil}, {13, 6, ErrNotFound}, {16, 1, nil}} {
		s, err := stepped(t, cfg, blocks[added:c.tip]...).c.OpenSnapshot(ctx, c.depth)
		added = c.tip
		require.ErrorIs(t, err, c.want, "%v", c)
		if err == nil {
			require.Len(t, s.Headers, c.depth)
		}
	}
	s, err := stepped(t, cfg).c.OpenSnapshotAt(ctx, 8)
	require.NoError(t, err)
	state, err := decodeTallied(s.State, s.After)
	require.NoError(t, err)
	require.Equal(t, 8, state.n)
}

func TestHeadersOfAnOfferAreOfOneSelectionDuringASwitch(t *testing.T) {
	cfg, ours := config(store.NewMemory()), run(genesis, 7, "ours")
	before := stepped(t, cfg, ours...).sel
	c := stepped(t, cfg, run(tipOf(ours[:5]), 3, "fork")...).c
	var s chain.Snapshot
	require.NoError(t, c.support(before, 2, 5, &s))
	require.Equal(t, tipOf(ours), s.Headers[4].Tip())
}

func TestStandingOfferLeavesHalfOfTheRetention(t *testing.T) {
	for name, c := range map[string]struct {
		retain             int
		tip, floor, oldest chain.BlockNo
	}{
		"nothing is pruned":     {0, 100, 0, 1},
		"Retain":                {40, 100, 0, 80},
		"snapshots retain more": {1, 100, 0, 96}, // K and three intervals
		"a short chain":         {40, 10, 0, 1},
		"the floor":             {40, 100, 90, 90},
	} {
		cfg := saving()
		cfg.Retain = c.retain
		db := stepped(t, cfg).c
		assign(t, db.keeper.floor, c.floor)
		offers := offersOf(c.oldest, c.oldest-1)
		if c.oldest == 1 {
			offers = offers[:1]
		}
		assign(t, &db.keeper.measurer.offers, offers)
		require.Equal(t, []disk.Snapshot{{At: offers[0].at}}, db.standingOffers(t.Context(), c.tip), name)
	}
}

func TestServedStateIsOpenedAgainOnlyWhileItIsRecent(t *testing.T) {
	c := stepped(t, saving(), counted(8)...).c
	assign(t, c.keeper.floor, 1)
	unpin, err := c.keeper.pin(t.Context(), 1)
	require.NoError(t, err)
	// Only a state that may be served gets as far as the missing codec.
	for retain, limit := range map[int]chain.BlockNo{1: pruneMax, 2 * pruneMax: 2 * pruneMax} {
		c.cfg.Retain = retain
		for age, want := range map[chain.BlockNo]string{limit: "Config.Encode is missing", limit + 1: "no snapshot of block 1"} {
			assign(t, c.sel, newSelection[any](chain.Tip{BlockNo: 1 + age}, nil))
			_, err := c.OpenSnapshotAt(t.Context(), 1)
			require.ErrorContains(t, err, want)
		}
	}
	_, err = c.keeper.pin(t.Context(), 0)
	require.ErrorIs(t, err, ErrNotFound, "just below the floor")
	_, err = c.keeper.pin(t.Context(), 1)
	require.NoError(t, err)
	var reader io.Closer = &exportReader{unpin: unpin}
	for range 2 {
		require.NoError(t, reader.Close())
		require.Equal(t, []chain.BlockNo{1}, c.keeper.exports.Load(t.Context()), "the other reader keeps the state")
	}
}

// withMeasurer runs f in a simulation. Its measure makes a pass of a duration, as soon as it may.
func withMeasurer(t *testing.T, f func(ctx context.Context, m *measurer, measure func(chain.BlockNo, time.Duration))) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		m := new(measurer)
		f(ctx, m, func(n chain.BlockNo, took time.Duration) {
			p := pass{chain.Tip{BlockNo: n}, func(func([]byte) bool) { require.NoError(t, env.Sleep(ctx, took)) }, true}
			query(ctx, func(tx *stm.Tx) time.Duration { return m.enqueue(tx, p, m.offersRestUntil.Get(tx)) })
			require.Len(t, m.passes.Load(ctx), 1)
			require.True(t, m.passes.Load(ctx)[0].forOffer)
			require.NoError(t, m.measure(ctx, p))
		})
		return nil
	}).Err)
}

func TestLastTwoSlowPassesStayOnOffer(t *testing.T) {
	withMeasurer(t, func(ctx context.Context, m *measurer, measure func(chain.BlockNo, time.Duration)) {
		offered := func(now time.Duration) []chain.Tip {
			return query(ctx, func(tx *stm.Tx) []chain.Tip { return m.offered(tx, now) })
		}
		measure(1, slowPass-1)
		require.Empty(t, offered(0))
		for _, n := range []chain.BlockNo{2, 3, 4, 4} {
			measure(n, slowPass)
		}
		require.Equal(t, []chain.Tip{{BlockNo: 4}, {BlockNo: 3}}, offered(0))
		newest := m.offers.Load(ctx)[0]
		for early := range time.Duration(2) {
			require.Len(t, offered(newest.offeredUntil-early), int(early))
			require.Len(t, query(ctx, func(tx *stm.Tx) []chain.BlockNo { return m.kept(tx, newest.keptUntil-early) }), int(early))
		}
	})
}

func TestRecentLengthsAreNotMeasuredAgain(t *testing.T) {
	withMeasurer(t, func(ctx context.Context, m *measurer, measure func(chain.BlockNo, time.Duration)) {
		const remembered = exportsMax + snapshotsKept + 1
		for n := range chain.BlockNo(remembered + 1) {
			measure(n, 0)
		}
		require.Len(t, m.lengths.Load(ctx), remembered)
		_, err := m.length(ctx, pass{at: chain.Tip{BlockNo: 1}, forOffer: true})
		require.NoError(t, err)
		require.Empty(t, m.passes.Load(ctx))
	})
}

func TestPassForAnOfferStartsAtTheEndOfTheRest(t *testing.T) {
	withMeasurer(t, func(ctx context.Context, m *measurer, measure func(chain.BlockNo, time.Duration)) {
		measure(1, 0) // its rest ends at once
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			require.NoError(t, s.Daemon(ctx, "lengths", m.run))
			size, err := m.length(ctx, pass{chain.Tip{BlockNo: 2}, slices.Values([][]byte{{1, 2, 3}}), true})
			require.EqualValues(t, 3, size)
			return err
		}))
	})
}
