package gate_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// coarseTimers delays every wake-up to the next full millisecond, as an operating system may. A
// transaction asks for Err after each wait.
type coarseTimers struct{ context.Context }

func (c coarseTimers) Err() error {
	// In a synctest bubble, the runtime fires a timer that is already due on the goroutine that
	// makes it, but with the bubble's one race context. Two at once corrupt the race detector.
	if d := time.Until(time.Now().Add(time.Millisecond - 1).Truncate(time.Millisecond)); d > 0 {
		<-time.NewTimer(d).C
	}
	return c.Context.Err()
}

func TestLimiterKeepsItsRateWithLateTimers(t *testing.T) {
	for _, burst := range []int{1, 4} {
		synctest.Test(t, func(t *testing.T) {
			l := gate.NewLimiter(50*time.Microsecond, burst)
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			var tokens atomic.Int64
			var wg sync.WaitGroup
			for i := range 40 {
				wg.Go(func() {
					for n := 1 + i%burst; l.Wait(coarseTimers{ctx}, n) == nil; {
						tokens.Add(int64(n))
					}
				})
			}
			wg.Wait()
			require.GreaterOrEqual(t, int(tokens.Load()), 1960)
			require.LessOrEqual(t, int(tokens.Load()), 2000+burst)
		})
	}
}

func TestReturnLetsNoMoreThanABurstOfWaitersPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := gate.NewLimiter(time.Second, 2)
		var passed atomic.Int64
		for range 30 {
			go func() {
				if l.Wait(t.Context(), 1) == nil {
					passed.Add(1)
				}
			}()
		}
		<-time.NewTimer(10500 * time.Millisecond).C
		require.EqualValues(t, 12, passed.Load())
		require.NoError(t, do(t.Context(), func(tx *stm.Tx) { l.Return(tx, 2); l.Return(tx, 2) }))
		synctest.Wait()
		require.EqualValues(t, 14, passed.Load())
	})
}

// slowWakeUps delays every wake-up, also one by another task, as a busy scheduler does.
type slowWakeUps struct{ context.Context }

func (c slowWakeUps) Err() error {
	<-time.NewTimer(50 * time.Microsecond).C
	return c.Context.Err()
}

func TestLimiterKeepsItsRateWhenAWakeUpTakesLongerThanAToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := gate.NewLimiter(10*time.Microsecond, 10)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
		defer cancel()
		var tokens atomic.Int64
		var wg sync.WaitGroup
		for range 100 {
			wg.Go(func() {
				for ctx.Err() == nil && l.Wait(slowWakeUps{ctx}, 1) == nil {
					tokens.Add(1)
				}
			})
		}
		wg.Wait()
		require.InDelta(t, 3000, tokens.Load(), 30)
	})
}

// The second caller is cancelled, and served by the first before it notices.
func TestLimiterTakesTokensOnlyFromWaitsThatSucceed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := gate.NewLimiter(time.Hour, 2)
		require.NoError(t, l.Wait(t.Context(), 2))
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		var passed atomic.Int64
		var wg sync.WaitGroup
		for _, ctx := range []context.Context{t.Context(), slowWakeUps{cancelled}} {
			wg.Go(func() {
				if l.Wait(ctx, 1) == nil {
					passed.Add(1)
				}
			})
			synctest.Wait()
		}
		require.NoError(t, do(t.Context(), func(tx *stm.Tx) { l.Return(tx, 2) }))
		wg.Wait()
		left := stm.Peek(t.Context(), l.Tokens)
		require.EqualValues(t, 2-left, passed.Load())
		require.NoError(t, l.Wait(t.Context(), 2), "the line is empty again")
	})
}
