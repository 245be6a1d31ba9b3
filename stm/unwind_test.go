package stm

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// entries are the ways to run a body as a transaction.
var entries = map[string]func(ctx context.Context, body func(*Tx) error){
	"Do":    func(ctx context.Context, body func(*Tx) error) { _ = Do(ctx, body) },
	"Query": func(ctx context.Context, body func(*Tx) error) { _, _ = Query(ctx, body) },
	"Poll":  func(ctx context.Context, body func(*Tx) error) { _, _, _ = Poll(ctx, body) },
	"Atomically": func(ctx context.Context, body func(*Tx) error) {
		_, _ = Atomically(ctx, func(tx *Tx) (int, error) { return 0, body(tx) })
	},
}

// branches are the ways to run a body as a part of a transaction.
var branches = map[string]func(tx *Tx, part func(*Tx) error){
	"Try":              func(tx *Tx, part func(*Tx) error) { _ = Try(tx, part) },
	"first of OrElse":  func(tx *Tx, part func(*Tx) error) { _ = OrElse(tx, part, Retry[error]) },
	"second of OrElse": func(tx *Tx, part func(*Tx) error) { _ = OrElse(tx, Retry[error], part) },
	"Select": func(tx *Tx, part func(*Tx) error) {
		_, _ = Select(tx, func(tx *Tx) (int, error) { return 0, part(tx) })
	},
}

func TestEveryEntryRunsHooksAndIsCheckedInDebugMode(t *testing.T) {
	for name, run := range entries {
		v, hooks := NewVar(0), 0
		run(bg, func(tx *Tx) error {
			tx.OnCommit(func() { hooks += v.Load(bg) })
			return add(v, 1)(tx)
		})
		require.Equal(t, 1, hooks, name)
		require.Contains(t, complaint(t, func() {
			run(bg, func(tx *Tx) error {
				hooks++
				v.Set(tx, hooks)
				return nil
			})
		}), "the body is not pure", name)
	}
}

func TestEveryEntryGivesUpItsReservationsIfTheBodyNeverReturns(t *testing.T) {
	for name, run := range entries {
		for _, leave := range []func(*Tx){
			func(*Tx) { explode() },
			func(*Tx) { runtime.Goexit() },
			func(tx *Tx) {
				defer runtime.Goexit()
				tx.Retry()
			},
		} {
			v, runs := NewVar(0), 0
			onItsOwn(func() {
				caught(func() {
					run(bg, func(tx *Tx) error {
						runs++
						if runs == 1 {
							abortAs(tx, escalateAfter)
						}
						v.Get(tx)
						leave(tx)
						return nil
					})
				})
			})
			require.Equal(t, 2, runs, name)
			requireQuiet(t, v)
		}
	}
}

func TestPanicUndoesEveryKindOfBranchAndNoEarlierOne(t *testing.T) {
	for name, branch := range branches {
		v, boxed := NewVar(0), NewVar("")
		require.NoError(t, Do(bg, func(tx *Tx) error {
			boxed.Set(tx, "kept")
			branch(tx, add(v, 1))
			require.Zero(t, tx.nesting, "%s has ended", name)
			require.Equal(t, "user", caught(func() {
				branch(tx, func(tx *Tx) error {
					v.Set(tx, 2)
					boxed.Set(tx, "undone")
					explode()
					return nil
				})
			}), name)
			require.Zero(t, tx.nesting, "%s has ended", name)
			return nil
		}))
		require.Equal(t, 1, v.Load(bg), name)
		require.Equal(t, "kept", boxed.Load(bg), name)
	}
}

// The branch recovers the panic that ends a lost run, and then retries.
func TestBranchCannotTurnAConflictIntoARetry(t *testing.T) {
	for name, branch := range branches {
		synctest.Test(t, func(t *testing.T) { // a wait would be a deadlock
			unchanged, runs := NewVar(0), 0
			require.NoError(t, Do(bg, func(tx *Tx) error {
				unchanged.Get(tx)
				runs++
				if runs == 1 {
					branch(tx, func(tx *Tx) error {
						caught(func() { tx.doom(aborted) })
						return ErrRetry
					})
				}
				return nil
			}))
			require.Equal(t, 2, runs, name)
		})
	}
}

func TestRecoveredRetryStillEndsItsAlternative(t *testing.T) {
	v := NewVar(0)
	swallowing := func(tx *Tx) error {
		v.Set(tx, 1)
		caught(tx.Retry)
		require.Equal(t, unwinding{}, caught(func() { v.Get(tx) }), "the next use of the Tx retries again")
		return nil
	}
	require.NoError(t, Do(bg, func(tx *Tx) error {
		n, err := Select(tx,
			func(tx *Tx) (int, error) { return 1, swallowing(tx) },
			func(tx *Tx) (int, error) {
				require.Equal(t, ErrRetry, Try(tx, swallowing))
				return 2, nil
			},
			func(*Tx) (int, error) { return 3, fmt.Errorf("wrapped: %w", ErrRetry) },
			func(tx *Tx) (int, error) { return 4 + v.Get(tx), nil })
		require.Equal(t, 4, n)
		return err
	}))
}

func TestEndedTxHasNoLaneAndTakesNoInstant(t *testing.T) {
	tx := newTx()
	require.Equal(t, misuse, caught(func() { tx.Lane() }))
	require.Equal(t, misuse, caught(func() { tx.WakeAt(time.Unix(1, 0)) }))
}

func TestWaitNeedsNoVarIfAnInstantOrItsContextEndsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at := time.Now().Add(time.Second)
		require.NoError(t, Do(bg, func(tx *Tx) error {
			tx.WakeAt(at)
			tx.WakeAt(at.Add(time.Hour))
			tx.Check(!tx.Now().Before(at))
			return nil
		}))
		require.Equal(t, at, time.Now(), "the earliest instant counts")
		ctx, cancel := context.WithTimeout(bg, time.Second)
		defer cancel()
		require.ErrorIs(t, Do(ctx, Retry[error]), context.DeadlineExceeded)
	})
}

func TestWatchYieldsTheErrorThatEndsItsWaitOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(bg, time.Second)
		defer cancel()
		var errs []error
		for _, err := range Watch(ctx, NewVar(0).Get) {
			errs = append(errs, err)
		}
		require.Equal(t, []error{nil, context.DeadlineExceeded}, errs)
	})
}

// Each run is lost, before or after the body's write. The 17th is serial, unless a wait came between.
func TestOnlyARunThatMayNotWriteIsPinned(t *testing.T) {
	for _, c := range []struct {
		writesFirst bool
		waitsAt     int
		want        map[int]mode
	}{
		{true, 0, map[int]mode{17: serial}},
		{false, 0, map[int]mode{5: pinned, 17: serial}},
		{true, 3, map[int]mode{20: serial}},
	} {
		v, runs, unusual := NewVar(0), 0, map[int]mode{}
		require.NoError(t, Do(bg, func(tx *Tx) error {
			runs++
			if tx.normal != running {
				unusual[runs] = tx.normal
			}
			if c.writesFirst || tx.normal != running {
				v.Set(tx, v.Get(tx))
			}
			if runs == c.waitsAt {
				onItsOwn(func() { v.Store(bg, 1) })
				return ErrRetry
			}
			if tx.normal == running {
				tx.doom(aborted)
			}
			return nil
		}))
		require.Equal(t, c.want, unusual, "%+v", c)
	}
}
