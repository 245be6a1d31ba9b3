package chainsel

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// inOneRound queues blocks, lets a stepped selector take them together, and returns their verdicts.
func inOneRound(t *testing.T, s *selector[any], blocks ...chain.Block) (verdicts []Verdict) {
	for _, b := range blocks {
		_, err := s.c.AddBlock(t.Context(), b)
		require.NoError(t, err)
	}
	batch, err := stm.Atomically(t.Context(), s.take)
	require.NoError(t, err)
	require.NoError(t, s.round(t.Context(), batch))
	for _, a := range batch {
		verdicts = append(verdicts, a.stage.Load(t.Context()).result.Verdict)
	}
	return verdicts
}

func has(ctx context.Context, c erasedChain, b chain.Block) bool {
	return query(ctx, func(tx *stm.Tx) bool { return c.Has(tx, b.Header.Hash()) })
}

// watchedLedger calls a function before it applies a block.
type watchedLedger func(chain.Block)

func (before watchedLedger) Apply(s tallied, b chain.Block) (tallied, error) {
	before(b)
	return tally{}.Apply(s, b)
}

func TestOnlyTheBestCandidateOfARoundIsApplied(t *testing.T) {
	cfg, count := config(store.NewMemory()), 0
	cfg.Ledger = countingLedger{&count}
	best, worse := run(genesis, 3, "best"), run(genesis, 2, "worse")
	s := stepped(t, cfg)
	require.Equal(t, []Verdict{NotBetter, Extended, Extended, Extended, NotBetter, NotBetter},
		inOneRound(t, s, slices.Concat(run(genesis, 1, "worst"), best, worse)...))
	require.Equal(t, len(best), count)
	inOneRound(t, s, after(tipOf(best), "next"))
	require.Len(t, query(t.Context(), s.c.Declined), 2, "each losing chain once")
}

func TestBlocksOfALongMoveAreSelectedEvenBeyondTheAnchor(t *testing.T) {
	s := stepped(t, compact(config(store.NewMemory())))
	ours := run(genesis, 7, "ours")
	require.Equal(t, slices.Repeat([]Verdict{Extended}, 7), inOneRound(t, s, ours...))
	fork := run(tipOf(ours[:6]), 8, "fork")
	require.Equal(t, slices.Repeat([]Verdict{Switched}, 8), inOneRound(t, s, fork...))

	snapshot := compactSnapshot(counted(30))
	assign(t, s.c.command, &command{snapshot: &snapshot, done: stm.NewVar(false)})
	require.Equal(t, slices.Repeat([]Verdict{TooOld}, 7), inOneRound(t, s, run(tipOf(fork), 7, "replaced by a jump")...))
}

func TestValidPrefixCompetesWithTheOtherCandidates(t *testing.T) {
	prefix := run(genesis, 2, "prefix")
	spoilt := slices.Concat(prefix, run(tipOf(prefix), 2, "bad"))
	for length, wantPrefix := range map[int]bool{1: true, 3: false} {
		s, other := stepped(t, config(store.NewMemory())), run(genesis, length, "other")
		verdicts := inOneRound(t, s, slices.Concat(spoilt, other)...)
		require.Equal(t, []Verdict{Invalid, Invalid}, verdicts[2:4])
		require.Equal(t, wantPrefix, s.sel.Tip() == tipOf(prefix))
		require.Equal(t, !wantPrefix, s.sel.Tip() == tipOf(other))
		require.Same(t, query(t.Context(), func(tx *stm.Tx) error { return s.c.Invalid(tx, spoilt[2].Header.Hash()) }),
			s.result(spoilt[2]).Err)
		var descendant *InvalidError
		require.ErrorAs(t, s.result(spoilt[3]).Err, &descendant)
		require.Equal(t, tipOf(spoilt), descendant.Block)
	}
}

func TestBlockThatDoesNotFollowItsParentIsInvalidInEitherOrder(t *testing.T) {
	parent := after(genesis, "parent")
	for name, f := range map[string]chain.Fields{"number": {BlockNo: 3, Slot: 2}, "slot": {BlockNo: 2, Slot: 1}} {
		f.Prev = parent.Header.Hash()
		child := blockOf(f, "child")
		for _, order := range [][]chain.Block{{parent, child}, {child, parent}} {
			s := stepped(t, config(store.NewMemory()), order...)
			_, err := s.c.AddBlock(t.Context(), child)
			require.ErrorIs(t, err, chain.ErrNotNext, name)
			require.ErrorContains(t, err, name)
		}
	}
}

func TestBlocksAreShownAsStoredWhileTheLedgerWorks(t *testing.T) {
	ctx, cfg, b := t.Context(), config(store.NewMemory()), after(genesis, "a")
	var s *selector[any]
	var added *Added
	cfg.Ledger = watchedLedger(func(chain.Block) {
		require.Equal(t, stage{stored: true}, added.stage.Load(ctx))
		require.True(t, has(ctx, s.c, b))
	})
	s = stepped(t, cfg)
	added, err := s.c.AddBlock(ctx, b)
	require.NoError(t, err)
	require.True(t, has(ctx, s.c, b), "in the queue")
	batch, err := stm.Atomically(ctx, s.take)
	require.NoError(t, err)
	require.True(t, has(ctx, s.c, b), "taken from the queue")
	again, err := s.c.AddBlock(ctx, b)
	require.NoError(t, err)
	require.Same(t, added, again, "in the hands of the selection task")
	require.NoError(t, s.round(ctx, batch))

	far := orphan(1<<20, "far")
	added, err = s.c.AddBlock(ctx, far)
	require.NoError(t, err)
	require.Equal(t, []Verdict{TooFar}, inOneRound(t, s))
	require.False(t, query(ctx, added.Stored))
	require.False(t, has(ctx, s.c, far))
}

func TestBlockThatArrivesTwiceIsCheckedAndQueuedOnce(t *testing.T) {
	cfg, b, checks := config(store.NewMemory()), after(genesis, "a"), 0
	var s *selector[any]
	cfg.CheckHeader = func(*chain.Header) error {
		checks++
		if checks == 1 { // another peer is faster
			inOneRound(t, s, b)
		}
		return nil
	}
	s = stepped(t, cfg)
	for range 2 {
		added, err := s.c.AddBlock(t.Context(), b)
		require.NoError(t, err)
		require.Equal(t, Extended, added.stage.Load(t.Context()).result.Verdict)
	}
	require.Equal(t, 2, checks)
}

func TestStopEndsTheValidationOfAFork(t *testing.T) {
	ctx, stop := context.WithCancelCause(t.Context())
	defer stop(nil)
	cfg, blocks, count := config(store.NewMemory()), counted(3), 0
	cfg.Ledger = watchedLedger(func(chain.Block) {
		count++
		stop(errDone)
	})
	s := stepped(t, cfg, blocks[1:]...)
	require.ErrorIs(t, s.round(ctx, []*Added{newAdded(blocks[0], 0, stage{})}), errDone)
	require.ErrorIs(t, s.execute(ctx, blocks[2].Header.Hash()), errDone)
	require.Equal(t, 1, count)
}

func TestHaltLeavesABlockUnselectedButKept(t *testing.T) {
	cfg, blocks := votedConfig(), counted(3)
	cfg.Ledger = refusingAt{3, ledger.ErrHalt}
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.Equal(t, Result{Verdict: Extended, Tip: tipOf(blocks[:2])}, add(t, ctx, c, blocks[2], blocks[1], blocks[0]))
		require.Equal(t, NotBetter, add(t, ctx, c, blocks[2]).Verdict)
		require.Equal(t, tipOf(blocks), query(ctx, c.Declined)[0].Block)
		child := after(tipOf(blocks), "child")
		add(t, ctx, c, child)
		require.ErrorIs(t, c.Execute(ctx, child.Header.Hash()), ErrLimit)
		err := c.Finalize(ctx, blocks[2])
		require.ErrorIs(t, err, ErrLimit)
		require.ErrorIs(t, err, ledger.ErrHalt)
		require.Equal(t, genesis, query(ctx, c.Finalized))
		require.Zero(t, query(ctx, c.Stats).Invalid)
	})
}

func TestRefusalsAreCountedAndExplained(t *testing.T) {
	cfg, voted := votedConfig(), run(genesis, 2, "voted")
	cfg.VolatileMax = 3
	var traced []string
	cfg.Tracer = func(_ context.Context, e Event) { traced = append(traced, e.Why) }
	rival := run(genesis, 3, "rival")
	s := stepped(t, cfg, append(voted, rival[0])...)
	s.final = tipOf(voted[:1])
	for _, c := range []struct {
		block   chain.Block
		verdict Verdict
		why     string
	}{
		{after(genesis, "old"), TooOld, whyOld},
		{orphan(6, "far"), TooFar, whyFar},
		{orphan(7, "beyond"), TooFar, whyLag},
		{rival[1], NotBetter, whyFinal},
		{rival[2], NotBetter, whyFinal},
		{after(tipOf(rival), "no room"), Full, whyFull},
	} {
		require.Equal(t, []Verdict{c.verdict}, inOneRound(t, s, c.block))
		require.Equal(t, c.why, traced[len(traced)-1])
	}
	declined := query(t.Context(), s.c.Declined)
	require.Len(t, declined, 5)
	require.Equal(t, Event{Verdict: Full, Block: after(tipOf(rival), "no room").Header.Tip(), Tip: tipOf(voted), Why: whyFull}, declined[4])
	require.Equal(t, Stats{Moves: 2, Selected: 2, Refused: 3, Evicted: 1}, query(t.Context(), s.c.Stats))
}

func TestJournalKeepsTheNewestEventsAndIsNeverChanged(t *testing.T) {
	events := []Event{{Why: "a"}, {Why: "b"}, {Why: "c"}, {Why: "d"}}
	first := (*journal)(nil).with(events[:3], 2)
	require.Equal(t, events[2:], first.with(events[3:], 2).all())
	require.Equal(t, events[1:3], first.all())
	require.Same(t, first, first.with(nil, 2), "readers are not woken")
}

func TestCheckLinkGetsTheParentFromAForkOrTheSelection(t *testing.T) {
	cfg, blocks := config(store.NewMemory()), counted(3)
	var parents []*chain.Header
	cfg.CheckLink = func(parent, _ *chain.Header, _ tallied) error {
		parents = append(parents, parent)
		return nil
	}
	stepped(t, cfg, blocks[1], blocks[0], blocks[2])
	require.Equal(t, []*chain.Header{nil, blocks[0].Header, blocks[1].Header}, parents)
}

func TestUnreadableParentCondemnsNoBlock(t *testing.T) {
	st, blocks := &faulty{Store: store.NewMemory(), how: failedRead}, counted(2)
	cfg := begunAt(t, config(st), blocks[:1])
	cfg.CheckLink = func(_, _ *chain.Header, _ tallied) error { return nil }
	s := stepped(t, cfg)
	st.left = 1
	require.ErrorIs(t, s.round(t.Context(), []*Added{newAdded(blocks[1], 0, stage{})}), errBroken)
}

// shortest is an order that never selects a block.
type shortest struct{}

func (shortest) Compare(a, b chain.Tip) int { return Longest{}.Compare(b, a) }

func TestOrderDecidesUnlessCompareHeadersIsSet(t *testing.T) {
	cfg, b := config(store.NewMemory()), after(genesis, "a")
	cfg.Order = shortest{}
	s, empty := stepped(t, cfg, b), chain.NewFragment(genesis)
	require.Equal(t, genesis, s.sel.Tip())
	require.Empty(t, query(t.Context(), s.c.Declined)[0].Why, "the order has no method Why")
	one, err := empty.Append(b.Header)
	require.NoError(t, err)
	require.True(t, s.c.BetterChain(empty, one))
	require.False(t, s.c.BetterChain(one, empty))

	cfg.CompareHeaders = byLength
	cfg.CheckHeader = func(*chain.Header) error { return errBad }
	c := &Chain[tallied]{stepped(t, cfg, b).c}
	fragment, state := query(t.Context(), c.Selection).Fragment, stateAfter([]chain.Block{b})
	require.Equal(t, b.Header.Tip(), fragment.Tip())
	require.True(t, query(t.Context(), func(tx *stm.Tx) bool {
		f, s := c.Selected(tx)
		return f.Tip() == fragment.Tip() && s == state
	}))
	require.ErrorIs(t, c.CheckHeader(b.Header), errBad)
}

func TestQueueHoldsAQuarterOfTheVolatileBytes(t *testing.T) {
	cfg, blocks := config(store.NewMemory()), counted(3)
	cfg.VolatileBytesMax = 4 * (blockBytes(blocks[0]) + blockBytes(blocks[1]))
	s := stepped(t, cfg)
	stopped, stop := context.WithCancel(t.Context())
	stop()
	for i, want := range []error{nil, nil, context.Canceled} { // only a call that waits notices the stop
		_, err := s.c.AddBlock(stopped, blocks[i])
		require.ErrorIs(t, err, want)
		require.NoError(t, s.show(t.Context(), nil)) // an earlier round goes on, which makes no room
	}
}

func TestClosingDropsOnlyUndecidedBlocks(t *testing.T) {
	ctx, blocks := t.Context(), counted(2)
	s := stepped(t, config(store.NewMemory()), blocks[0])
	queued, err := s.c.AddBlock(ctx, blocks[1])
	require.NoError(t, err)
	s.c.close(ctx, s.batch, nil)
	require.Equal(t, Extended, s.batch[0].stage.Load(ctx).result.Verdict)
	require.Equal(t, Result{Verdict: Dropped, Tip: tipOf(blocks[:1]), Err: ErrClosed}, queued.stage.Load(ctx).result)
	require.False(t, has(ctx, s.c, blocks[1]))
}

func TestOnlyTheNewestSwitchesAndInvalidBlocksAreRemembered(t *testing.T) {
	cfg := config(store.NewMemory())
	cfg.LogMax, cfg.InvalidMax = 2, 3
	s, bad := stepped(t, cfg), []chain.Block(nil)
	for i := range 5 {
		fork := run(genesis, i+1, strings.Repeat("fork", i))
		inOneRound(t, s, fork...)
		require.Len(t, query(t.Context(), s.c.Switches), min(i, 2))
		bad = append(bad, after(tipOf(fork), "bad"))
		inOneRound(t, s, bad[i])
		for j, b := range bad {
			_, remembered := s.c.invalid.Load(t.Context()).Get(b.Header.Hash())
			require.Equal(t, j > i-3, remembered)
		}
	}
}
