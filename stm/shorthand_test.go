package stm_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func endedContext(cause error) context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(cause)
	return ctx
}

func TestPeekAndCommitWorkUnderAnEndedContext(t *testing.T) {
	v, committed := stm.NewVar(0), false
	stm.Commit(endedContext(nil), func(tx *stm.Tx) {
		v.Set(tx, 7)
		tx.OnCommit(func() { committed = true })
	})
	require.True(t, committed)
	require.Equal(t, 7, stm.Peek(endedContext(nil), v.Get))
}

func TestPeekAndCommitWaitInProductionWhateverTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, results := stm.NewVar(0), make(chan int, 2)
		positive := func(tx *stm.Tx) int { tx.Check(v.Get(tx) > 0); return v.Get(tx) }
		go func() { results <- stm.Peek(endedContext(nil), positive) }()
		go func() {
			var seen int
			stm.Commit(endedContext(nil), func(tx *stm.Tx) { seen = positive(tx) })
			results <- seen
		}()
		synctest.Wait()
		require.Empty(t, results, "neither has invented a result")
		v.Store(t.Context(), 7)
		require.Equal(t, [2]int{7, 7}, [2]int{<-results, <-results})
	})
}

// requireRetriesPanic tries each way of retrying, and then what only looks like one.
func requireRetriesPanic(ctx context.Context, t *testing.T) {
	const message = "stm: the body of Peek or Commit has retried; use Query, Do or Await for a transaction that waits"
	v := stm.NewVar(0)
	never := func(tx *stm.Tx) int { tx.Check(v.Get(tx) < 0); return 0 }
	for _, body := range []func(*stm.Tx) int{
		never,
		func(tx *stm.Tx) int { return stm.OrElse(tx, never, never) },
		func(tx *stm.Tx) int { n, _ := stm.Select[int](tx); return n }, // as a queue does, without a panic
	} {
		require.PanicsWithValue(t, message, func() { stm.Peek(ctx, body) })
		require.PanicsWithValue(t, message, func() { stm.Commit(ctx, func(tx *stm.Tx) { v.Set(tx, 1); body(tx) }) })
	}
	require.PanicsWithValue(t, "its own", func() { stm.Commit(ctx, func(*stm.Tx) { panic("its own") }) })
	require.Zero(t, stm.Peek(ctx, func(tx *stm.Tx) int { return stm.OrElse(tx, never, v.Get) }), "the writes are undone")
}

func TestRetryOfPeekOrCommitPanicsInASimulation(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		requireRetriesPanic(ctx, t)
		return nil
	})
	require.NoError(t, r.Err)
}

func TestRetryOfPeekOrCommitPanicsUnderDebug(t *testing.T) {
	defer stm.Debug()()
	requireRetriesPanic(endedContext(nil), t) // ended, so that a missing panic fails the test at once
}

func TestAwaitEndsWithItsConditionOrItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ready, cause, result := stm.NewVar(false), errors.New("shutdown"), make(chan error, 1)
		err := stm.Await(endedContext(cause), ready.Get)
		require.ErrorIs(t, err, context.Canceled)
		require.ErrorIs(t, err, cause)

		go func() { result <- stm.Await(t.Context(), ready.Get) }()
		synctest.Wait()
		require.Empty(t, result)
		ready.Store(t.Context(), true)
		require.NoError(t, <-result)
		require.NoError(t, stm.Await(endedContext(cause), ready.Get), "it need not wait")
	})
}

type namedCall struct {
	name string
	run  func()
}

// sameRead returns the calls that read one Var, with Query first. Each makes a closure, as its callers do.
func sameRead(ctx context.Context) []namedCall {
	v := stm.NewVar(1)
	return []namedCall{
		{"Query", func() { _, _ = stm.Query(ctx, func(tx *stm.Tx) int { return v.Get(tx) }) }},
		{"Peek", func() { stm.Peek(ctx, func(tx *stm.Tx) int { return v.Get(tx) }) }},
		{"Commit", func() { stm.Commit(ctx, func(tx *stm.Tx) { v.Get(tx) }) }},
		{"Await", func() { _ = stm.Await(ctx, func(tx *stm.Tx) bool { return v.Get(tx) > 0 }) }},
	}
}

func TestShorthandsAllocateNoMoreThanQuery(t *testing.T) {
	if testing.CoverMode() != "" || stm.RaceEnabled {
		t.Skip("coverage and the race detector change the counts of allocations")
	}
	calls := sameRead(t.Context())
	limit := testing.AllocsPerRun(100, calls[0].run)
	for _, call := range calls[1:] {
		require.LessOrEqual(t, testing.AllocsPerRun(100, call.run), limit, call.name)
	}
}

func BenchmarkShorthands(b *testing.B) {
	for _, call := range sameRead(b.Context()) {
		b.Run(call.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				call.run()
			}
		})
	}
}
