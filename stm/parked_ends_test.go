package stm

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/seam/waitlist"
)

// parkedUnder returns the one wait under ctx.
func parkedUnder(ctx *underWaits) (found *parkedWait) {
	ctx.waits.Each(func(w waitlist.Wait) { found = w.(*parkedWait) })
	return found
}

// The search for deadlocks relies on Ends. Each wait is the successor of another in the pool.
func TestParkedWaitKnowsWhetherItEndsWithoutAWrite(t *testing.T) {
	for _, watched := range []bool{true, false} {
		for _, limit := range []string{"deadline", "", "alarm", ""} {
			synctest.Test(t, func(t *testing.T) {
				base, cancel := context.WithCancel(bg)
				defer cancel()
				if limit == "deadline" {
					var stop func()
					base, stop = context.WithTimeout(base, time.Hour)
					defer stop()
				}
				ctx, a, b := &underWaits{Context: base}, NewVar(0), NewVar(0)
				if watched {
					ctx.waits.Watch(&waitlist.Context{Done: base.Done(), HasDeadline: limit == "deadline"})
				}
				ended := parkIn(ctx, func(tx *Tx) error {
					if limit == "alarm" {
						tx.WakeAt(tx.Now().Add(time.Hour))
					}
					tx.Check(a.Get(tx)+b.Get(tx) > 0)
					return nil
				})
				w := parkedUnder(ctx)
				require.Equal(t, limit != "", w.Ends(), "limit %q, watched: %v", limit, watched)
				require.Equal(t, watched && limit != "alarm", w.ch == nil, "an owner that interrupts spares the channel")
				var on []uintptr
				w.Each(func(v uintptr, _ string) { on = append(on, v) })
				require.Equal(t, []uintptr{address(&a.c), address(&b.c)}, on)

				ctx.waits.Interrupt()
				require.False(t, ended(), "an interruption only makes the wait watch its context")
				cancel()
				require.True(t, ended())
				requireQuiet(t, a, b)
			})
		}
	}
}

// Such a wait is still listed until its goroutine runs again.
func TestWaitEndsOnceItsWakeUpIsOnItsWay(t *testing.T) {
	closed := make(chan struct{})
	close(closed)
	inQueue := func(state condState, queued bool) func(*wait) {
		return func(w *wait) { w.conds = []condWaiter{{cond: &Cond{state: state}, queued: queued}} }
	}
	for name, c := range map[string]struct {
		prepare func(w *wait)
		ends    bool
	}{
		"fired":                   {(*wait).fire, true},
		"cancelled":               {func(w *wait) { w.done = closed }, true},
		"behind a woken waiter":   {inQueue(condOwned, true), true},
		"in a queue that watches": {inQueue(condWatching, true), false},
		"beside an idle queue":    {inQueue(condIdle, false), false},
		"fired in a simulation": {func(w *wait) {
			w.sim = new(simWait)
			w.sim.token.Fired = true
		}, true},
	} {
		w := newWait()
		c.prepare(w)
		require.Equal(t, c.ends, (*parkedWait)(w).Ends(), name)
	}
}

func TestStoppedWaiterIgnoresItsInstant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, w, err := Poll(bg, func(tx *Tx) int {
			tx.WakeAt(tx.Now().Add(time.Second))
			return Retry[int](tx)
		})
		require.NoError(t, err)
		w.Stop()
		pass(time.Hour)
		select {
		case <-w.C():
			t.Fatal("the channel is closed")
		default:
		}
	})
}
