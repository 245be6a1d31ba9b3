package gate_test

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// Every subset of the first four waiters gives up, in another order than they came. If the first stays,
// one token is free, which the second must not take while the first waits for two.
func TestLimiterServesInOrderWhoeverGivesUp(t *testing.T) {
	const waiters = 4
	for leavers := range 1 << waiters {
		synctest.Test(t, func(t *testing.T) {
			l, start := gate.NewLimiter(time.Second, 2), time.Now()
			free := 1 - leavers&1
			require.NoError(t, l.Wait(t.Context(), 2-free))
			var wg sync.WaitGroup
			var want, got [waiters + 1]time.Duration
			booked := -free
			for i, tokens := range [waiters + 1]int{2, 1, 2, 1, 1} {
				patience := time.Duration(1+(3*i)%waiters) * time.Millisecond
				want[i] = patience
				if leavers>>i&1 == 0 {
					booked += tokens
					patience, want[i] = time.Hour, time.Duration(booked)*time.Second
				}
				wg.Go(func() {
					ctx, cancel := context.WithTimeout(t.Context(), patience)
					defer cancel()
					assert.Equal(t, patience == time.Hour, l.Wait(ctx, tokens) == nil)
					got[i] = time.Since(start)
				})
				synctest.Wait()
			}
			wg.Wait()
			require.Equal(t, want, got, "leavers %04b", leavers)
		})
	}
}

func TestLimiterServesMoreWaitersThanFitOneTransaction(t *testing.T) {
	const waiters = 1100
	synctest.Test(t, func(t *testing.T) {
		l := gate.NewLimiter(time.Hour, waiters)
		require.NoError(t, l.Wait(t.Context(), waiters))
		var passed atomic.Int32
		for range waiters + 1 {
			go func() {
				if l.Wait(t.Context(), 1) == nil {
					passed.Add(1)
				}
			}()
		}
		synctest.Wait()
		require.NoError(t, do(t.Context(), func(tx *stm.Tx) { l.Return(tx, waiters) }))
		synctest.Wait()
		require.EqualValues(t, waiters, passed.Load())
	})
}

func TestLimiterNeverAllowsMoreThanItsBurst(t *testing.T) {
	l := gate.NewLimiter(time.Hour, 2)
	require.NoError(t, do(t.Context(), func(tx *stm.Tx) {
		for _, n := range []int{3, math.MaxInt / 2, math.MaxInt} {
			require.False(t, l.Allow(tx, n))
		}
		require.Equal(t, 2, l.Tokens(tx))
	}))
}

func TestLimiterWaitsForADeadlineThatComesBeforeItsTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, start := gate.NewLimiter(time.Hour, 1), time.Now()
		ctx, cancel := env.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.NoError(t, l.Wait(ctx, 1))
		require.ErrorIs(t, l.Wait(ctx, 1), context.DeadlineExceeded)
		require.Equal(t, time.Minute, time.Since(start))
	})
}

// stalled is the context of a caller that, once it waits, does not run again before an instant.
type stalled struct {
	context.Context
	until time.Time
}

func (c stalled) Done() <-chan struct{} {
	_ = env.Sleep(c.Context, time.Until(c.until)) // in virtual time
	return c.Context.Done()
}

func TestLimiterSavesOnlyItsBurstWhileTheFirstWaiterIsStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, start := gate.NewLimiter(time.Second, 2), time.Now()
		require.NoError(t, l.Wait(t.Context(), 2))
		var wg sync.WaitGroup
		wg.Go(func() { assert.NoError(t, l.Wait(stalled{t.Context(), start.Add(time.Minute + time.Millisecond)}, 1)) })
		require.NoError(t, env.Sleep(t.Context(), time.Minute))
		for range 5 {
			wg.Go(func() { assert.NoError(t, l.Wait(t.Context(), 1)) })
		}
		wg.Wait()
		require.Equal(t, time.Minute+3*time.Second, time.Since(start))
	})
}
