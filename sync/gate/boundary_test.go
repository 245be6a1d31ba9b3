package gate_test

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// wakes reports whether change wakes a transaction that has called read and then waits.
func wakes(t *testing.T, read, change func(tx *stm.Tx)) bool {
	t.Helper()
	_, waiter, err := stm.Poll(t.Context(), func(tx *stm.Tx) bool {
		read(tx)
		return stm.Retry[bool](tx)
	})
	require.NoError(t, err)
	defer waiter.Stop()
	require.NoError(t, do(t.Context(), change))
	select {
	case <-waiter.C():
		return true
	default:
		return false
	}
}

func TestBucketTakesOnlyWhatFits(t *testing.T) {
	const before, capacity = 2, 5
	for _, c := range []struct{ units, filled, toppedUp int }{
		{math.MinInt, before, before},
		{-1, before, before},
		{0, before, before},
		{2, 4, 4},
		{3, capacity, capacity},
		{4, before, capacity},
		{capacity + 1, before, capacity},
		{math.MaxInt, before, capacity},
	} {
		require.NoError(t, do(t.Context(), func(tx *stm.Tx) {
			b := gate.NewLeakyBucket(time.Hour, capacity)
			b.TopUp(tx, before)
			require.Equal(t, c.units >= 0 && c.units <= capacity-before, b.Fill(tx, c.units), "Fill(%d)", c.units)
			require.Equal(t, c.filled, b.Level(tx), "Fill(%d)", c.units)

			b = gate.NewLeakyBucket(time.Hour, capacity)
			b.TopUp(tx, before)
			b.TopUp(tx, c.units)
			require.Equal(t, c.toppedUp, b.Level(tx), "TopUp(%d)", c.units)
		}))
	}
}

func TestFillingDoesNotWakeAWaitForAnEmptyBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := gate.NewLeakyBucket(time.Hour, 5)
		fill := func(tx *stm.Tx) { b.TopUp(tx, 1) }
		empty := func(tx *stm.Tx) { b.Empty(tx) }
		require.NoError(t, do(t.Context(), fill))
		require.False(t, wakes(t, empty, fill))
		require.True(t, wakes(t, empty, b.Pause))
	})
}

func TestGivingBackNothingWakesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := gate.NewSemaphore(3), gate.NewLimiter(time.Hour, 3)
		require.NoError(t, s.Acquire(t.Context(), 3))
		require.NoError(t, l.Wait(t.Context(), 3))
		for n := range 2 {
			require.Equal(t, n > 0, wakes(t, func(tx *stm.Tx) { s.Free(tx) }, func(tx *stm.Tx) { s.Release(tx, n) }))
			require.Equal(t, n > 0, wakes(t, func(tx *stm.Tx) { l.Tokens(tx) }, func(tx *stm.Tx) { l.Return(tx, n) }))
		}
	})
}

func TestReturnGivesBackExactlyItsTokens(t *testing.T) {
	const burst = 3
	for n := range burst + 2 {
		require.NoError(t, do(t.Context(), func(tx *stm.Tx) {
			l := gate.NewLimiter(time.Hour, burst)
			require.True(t, l.Allow(tx, burst))
			l.Return(tx, n)
			require.Equal(t, min(n, burst), l.Tokens(tx))
		}))
	}
}

func TestRangeOfRates(t *testing.T) {
	const refusal, longest = "gate: a rate or a capacity out of range", math.MaxInt64 / 4
	for name, create := range map[string]func(time.Duration, int){
		"limiter": func(every time.Duration, n int) { gate.NewLimiter(every, n) },
		"bucket":  func(every time.Duration, n int) { gate.NewLeakyBucket(every, n) },
	} {
		require.NotPanics(t, func() { create(1, 1) }, name)
		require.NotPanics(t, func() { create(longest/10, 10) }, name)
		require.PanicsWithValue(t, refusal, func() { create(0, 1) }, name)
		require.PanicsWithValue(t, refusal, func() { create(1, 0) }, name)
		require.PanicsWithValue(t, refusal, func() { create(longest/10, 11) }, name)
	}
}

func TestLatchStopsAtZero(t *testing.T) {
	l := gate.NewLatch(2)
	for _, want := range []int{1, 0, 0} {
		require.NoError(t, do(t.Context(), l.CountDown))
		left, err := stm.Query(t.Context(), l.Left)
		require.NoError(t, err)
		require.Equal(t, want, left)
	}
}

func TestBarrierOfOneNeverWaits(t *testing.T) {
	require.Panics(t, func() { gate.NewBarrier(0) })
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	b := gate.NewBarrier(1)
	for range 2 {
		last, err := b.Await(ended)
		require.NoError(t, err)
		require.True(t, last)
	}
}

func TestBarrierReleasesAWaiterThatHasMissedLaterRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, results := gate.NewBarrier(2), make(chan error)
		late := stalled{t.Context(), time.Now().Add(time.Hour)}
		arrivals := []context.Context{late, t.Context(), t.Context(), t.Context()}
		for _, ctx := range arrivals {
			go func() {
				_, err := b.Await(ctx)
				results <- err
			}()
			synctest.Wait()
		}
		for range arrivals {
			require.NoError(t, <-results)
		}
	})
}
