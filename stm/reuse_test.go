package stm

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/sim"
)

// pass lets time pass in a synctest bubble.
func pass(d time.Duration) { <-time.NewTimer(d).C }

// requireAtRest asserts that the next transaction would find nothing of the last one in tx.
func requireAtRest(t *testing.T, tx *Tx, what string) {
	t.Helper()
	for i, field := range []any{
		tx.mode, tx.end, tx.used, tx.wrote, tx.bloom, tx.nesting, tx.tries, tx.now, tx.alarm, tx.loser, tx.world,
		tx.busy.Load(), len(tx.rs), len(tx.ws), len(tx.undo), len(tx.after), len(tx.misses), len(tx.owns),
	} {
		require.Zero(t, field, "%s: field %d", what, i)
	}
	require.Equal(t, running, tx.normal, what)
	require.LessOrEqual(t, tx.most, cap(tx.ws), what)
	for i, retains := range []bool{
		slices.ContainsFunc(slices.Concat(tx.rs[:cap(tx.rs)], tx.rsBuf[:]), func(r read) bool { return r.c != nil }),
		slices.ContainsFunc(slices.Concat(tx.ws[:cap(tx.ws)], tx.wsBuf[:]), func(w write) bool { return w.c != nil || w.p != nil }),
		slices.ContainsFunc(tx.undo[:cap(tx.undo)], func(u undone) bool { return u.p != nil }),
		slices.ContainsFunc(tx.after[:cap(tx.after)], func(f func()) bool { return f != nil }),
		slices.ContainsFunc(tx.misses[:cap(tx.misses)], func(m miss) bool { return m.cond != nil }),
	} {
		require.False(t, retains, "%s: buffer %d", what, i)
	}
}

// leftovers are parts of bodies, each of which leaves something else in its Tx.
func leftovers(v *Var[*int]) map[string]func(tx *Tx) {
	overwrite := func(tx *Tx) error {
		v.Set(tx, new(int))
		return nil
	}
	repeat := func(n int, f func(tx *Tx)) func(tx *Tx) {
		return func(tx *Tx) {
			for range n {
				f(tx)
			}
		}
	}
	writeAnother := func(tx *Tx) { NewVar[*int](nil).Set(tx, new(int)) }
	branch := func(tx *Tx) {
		_ = overwrite(tx)
		_ = Try(tx, overwrite)
	}
	return map[string]func(tx *Tx){
		"a write":        writeAnother,
		"many writes":    repeat(2*indexAbove, writeAnother),
		"a large commit": repeat(keepMost+1, writeAnother),
		"many reads":     repeat(2*readsInside, func(tx *Tx) { v.Get(tx) }),
		"a branch":       branch,
		"many branches":  repeat(2*undoSlack, branch),
		"a hook":         func(tx *Tx) { tx.OnCommit(func() {}) },
		"the time":       func(tx *Tx) { tx.Now() },
		"an alarm":       func(tx *Tx) { tx.WakeAt(time.Unix(1<<33, 0)) },
		"a Cond":         func(tx *Tx) { newTokenPool().some.Holds(tx) },
		"an undone branch": func(tx *Tx) {
			_ = overwrite(tx)
			_ = Try(tx, func(tx *Tx) error {
				_ = overwrite(tx)
				writeAnother(tx)
				tx.OnCommit(func() {})
				return errBoom
			})
		},
	}
}

func TestTxIsAtRestHoweverItsTransactionEnds(t *testing.T) {
	cancelled, cancel := context.WithCancel(bg)
	cancel()
	then := func(part func(*Tx), err error) func(*Tx) error {
		return func(tx *Tx) error {
			part(tx)
			return err
		}
	}
	first := func(part, end func(*Tx)) func(*Tx) error { // later runs do nothing
		runs := 0
		return func(tx *Tx) error {
			runs++
			if runs == 1 {
				part(tx)
				end(tx)
			}
			return nil
		}
	}
	simulated := func(err error) func(part func(*Tx)) {
		return func(part func(*Tx)) {
			sim.Run(1, func(ctx context.Context) error {
				ctx, cancel := seam.WithCancel(ctx)
				cancel(nil)
				return Do(ctx, then(part, err))
			})
		}
	}
	for end, run := range map[string]func(part func(*Tx)){
		"Do":           func(part func(*Tx)) { _ = Do(bg, then(part, nil)) },
		"Query":        func(part func(*Tx)) { _, _ = Query(bg, then(part, nil)) },
		"an error":     func(part func(*Tx)) { _ = Do(bg, then(part, errBoom)) },
		"cancellation": func(part func(*Tx)) { _ = Do(cancelled, then(part, ErrRetry)) },
		"a Waiter": func(part func(*Tx)) {
			_, w, _ := Poll(bg, func(tx *Tx) error {
				NewVar(0).Get(tx)
				part(tx)
				return Retry[error](tx)
			})
			w.Stop()
		},
		"a lost run": func(part func(*Tx)) { _ = Do(bg, first(part, func(tx *Tx) { tx.doom(aborted) })) },
		"a pinned run": func(part func(*Tx)) {
			pinnedFirst := first(func(*Tx) {}, func(tx *Tx) { abortAs(tx, pinAfter) })
			_ = Do(bg, func(tx *Tx) error {
				_ = pinnedFirst(tx)
				return then(part, nil)(tx)
			})
		},
		"a wait": func(part func(*Tx)) {
			_ = Do(bg, first(part, func(tx *Tx) {
				tx.WakeAt(time.Unix(1, 0))
				tx.Retry()
			}))
		},
		"a simulated commit":       simulated(nil),
		"a simulated error":        simulated(errBoom),
		"a simulated cancellation": simulated(ErrRetry),
	} {
		for name, part := range leftovers(NewVar(new(int))) {
			var used *Tx
			run(func(tx *Tx) {
				used = tx
				part(tx)
			})
			if used.extra == nil { // debug mode recycles nothing
				requireAtRest(t, used, name+", then "+end)
				require.True(t, name != "a large commit" || cap(used.ws) <= keepMost, end)
			}
		}
	}
}

// The first run takes a second and is lost. Nothing of it may reach the second run.
func TestRunAfterAConflictBeginsAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(bg, time.Hour)
		defer cancel()
		v, start := NewVar(0), time.Now()
		var times []time.Duration
		var lanes []uint64
		err := Do(ctx, func(tx *Tx) error {
			times, lanes = append(times, tx.Now().Sub(start)), append(lanes, tx.Lane())
			if v.Get(tx) > 0 {
				return ErrRetry
			}
			pass(time.Second)
			require.Equal(t, start, tx.Now(), "a run has one time")
			tx.WakeAt(start.Add(time.Minute))
			provoke(t, v)
			v.Set(tx, 1)
			return nil
		})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, []time.Duration{0, time.Second}, times, "the time is new, and the alarm is gone")
		require.NotEqual(t, lanes[0], lanes[1])
	})
}

func TestHooksOfALostRunAreDropped(t *testing.T) {
	v := NewVar(0)
	var ran []int
	require.NoError(t, Do(bg, func(tx *Tx) error {
		n := v.Get(tx)
		tx.OnCommit(func() { ran = append(ran, n) })
		if n == 0 {
			provoke(t, v)
		}
		v.Set(tx, n)
		return nil
	}))
	require.Equal(t, []int{1}, ran)
}

func TestTransactionsThatRunAtOnceHaveDifferentLanes(t *testing.T) {
	one, another := newTx(), newTx()
	one.begin()
	another.begin()
	require.NotEqual(t, one.Lane(), another.Lane())
}

func TestModelStepIsOfItsOwnRunAlone(t *testing.T) {
	m, a, b := new(Model), NewVar(0), NewVar(0)
	m.Run("", add(a, 1))
	step := m.Run("", func(tx *Tx) error {
		require.Zero(t, tx.Now().UnixNano(), "time stands still at the beginning of 1970")
		b.Set(tx, b.Get(tx)+b.Get(tx))
		return nil
	})
	require.Equal(t, Step{Reads: []int{1}, Writes: []int{1}}, step)
}
