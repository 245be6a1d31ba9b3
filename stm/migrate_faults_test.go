package stm_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

// These tests run the patterns of the guides from channels, mutexes and anacrolix/stm. A further task
// fails, which cancels the others, and Explore puts that failure before each of their steps.

var errSibling = errors.New("another task has failed")

// interrupted runs the tasks beside one that fails. It returns an error only if a task ends with
// something other than that cancellation or the expected failure.
func interrupted(ctx context.Context, expected error, tasks ...func(context.Context) error) (unexpected error) {
	_ = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error { // always errSibling
		for _, task := range tasks {
			s.Go("pattern", func(ctx context.Context) error {
				err := task(ctx)
				if !errors.Is(err, context.Canceled) && !errors.Is(err, expected) {
					unexpected = errors.Join(unexpected, err)
				}
				return nil
			})
		}
		s.Go("sibling", func(context.Context) error { return errSibling })
		return nil
	})
	return unexpected
}

// wantItems returns an error unless got has exactly the wanted items, in any order.
func wantItems(got []string, want ...string) error {
	if !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		return fmt.Errorf("the items are %q, want %q", got, want)
	}
	return nil
}

func transfersKeepTheSum(ctx context.Context) error {
	a, b := account{stm.NewVar(10)}, account{stm.NewVar(0)}
	paid := 0
	err := interrupted(ctx, errFunds, func(ctx context.Context) error {
		err := pay(ctx, a, b, 7)
		if err == nil {
			paid += 7
		}
		return err
	}, func(ctx context.Context) error {
		ok, err := oursPays(ctx, a.balance, b.balance, 6)
		if ok {
			paid += 6
		}
		return err
	}, func(ctx context.Context) error {
		_, err := stm.Query(ctx, func(tx *stm.Tx) int {
			score := shared{b.balance}.Score(tx)
			tx.Check(score >= 3)
			return score
		})
		return err
	})
	from, to := a.balance.Load(ctx), b.balance.Load(ctx)
	if from != 10-paid || to != paid {
		return fmt.Errorf("the balances are %d and %d after %d was paid", from, to, paid)
	}
	return err
}

func buffersKeepTheirItems(ctx context.Context) error {
	a, b, out := newBuffer("w"), newBuffer("x"), newBuffer("y", "z")
	var taken []string
	take := func(from func(*stm.Tx) string) func(context.Context) error {
		return func(ctx context.Context) error {
			item, err := stm.Query(ctx, from)
			if err == nil {
				taken = append(taken, item)
			}
			return err
		}
	}
	move := func(ctx context.Context) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			out.put(tx, a.take(tx))
			return nil
		})
	}
	err := interrupted(ctx, nil, move, take(out.take), take(func(tx *stm.Tx) string { return stm.OrElse(tx, a.take, b.take) }))
	all := slices.Concat(taken, a.items.Load(ctx), b.items.Load(ctx), out.items.Load(ctx))
	return errors.Join(err, wantItems(all, "w", "x", "y", "z"))
}

func journalWritesEachLineOnce(ctx context.Context) error {
	errDisk := errors.New("the disk is full")
	j := journal{stm.NewVar(false), stm.NewVar([]string{"a", "b"})}
	var written []string
	flush := func(ctx context.Context) error {
		return j.flush(ctx, func(lines []string) error {
			if env.Choose(ctx, "the write fails", 2) == 1 {
				return errDisk
			}
			written = append(written, lines...)
			return nil
		})
	}
	err := interrupted(ctx, errDisk, flush, flush)
	if j.busy.Load(ctx) {
		return errors.New("the journal stays busy")
	}
	return errors.Join(err, wantItems(slices.Concat(written, j.pending.Load(ctx)), "a", "b"))
}

// linesKeepTheirItems runs take beside a task that puts a second item or closes its line.
func linesKeepTheirItems(take func(ctx context.Context, left, right line) ([]string, error)) simtest.Scenario {
	return func(ctx context.Context) error {
		left, right := newLine("ann"), newLine()
		want := []string{"ann"}
		var taken []string
		err := interrupted(ctx, errClosed, func(ctx context.Context) error {
			items, err := take(ctx, left, right)
			if err == nil {
				taken = items
			}
			return err
		}, func(ctx context.Context) error {
			if env.Choose(ctx, "the line closes", 2) == 1 {
				right.closed.Store(ctx, true)
				return nil
			}
			want = append(want, "bob")
			return stm.Do(ctx, func(tx *stm.Tx) error { return right.Put(tx, "bob") })
		})
		return errors.Join(err, wantItems(slices.Concat(taken, left.items.Load(ctx), right.items.Load(ctx)), want...))
	}
}

func takeEither(ctx context.Context, left, right line) ([]string, error) {
	item, err := selectLines(ctx, right, left)
	return []string{item}, err
}

func takeBoth(ctx context.Context, left, right line) ([]string, error) {
	pair, err := takePair(ctx, left, right)
	return pair[:], err
}

func takeInTime(ctx context.Context, _, right line) ([]string, error) {
	item, err := takeWithin(ctx, right, time.Hour)
	return []string{item}, err
}

func requestGetsItsAnswerOrAnError(ctx context.Context) error {
	requests := queue.FIFO(1, queue.Wait[request]())
	return interrupted(ctx, nil, func(ctx context.Context) error {
		answer, err := ask(ctx, requests, "ready")
		if err == nil && answer != "yes" {
			return fmt.Errorf("the answer is %q", answer)
		}
		return err
	}, func(ctx context.Context) error {
		r, err := prop.Recv(ctx, requests)
		if err == nil {
			r.answer.Store(ctx, "yes")
		}
		return err
	})
}

func TestMigrationPatternsLoseNothing(t *testing.T) {
	for name, scenario := range map[string]simtest.Scenario{
		"transfers":        transfersKeepTheSum,
		"conditions":       buffersKeepTheirItems,
		"I/O under a lock": journalWritesEachLineOnce,
		"select":           linesKeepTheirItems(takeEither),
		"both or neither":  linesKeepTheirItems(takeBoth),
		"timeout":          linesKeepTheirItems(takeInTime),
		"request":          requestGetsItsAnswerOrAnError,
	} {
		t.Run(name, func(t *testing.T) { simtest.Explore(t, scenario) })
	}
}

// Poll does not run in the simulator.
func TestPollPatternEndsWithItsContext(t *testing.T) {
	for handled := range 3 {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			requests := make(chan string, handled)
			for range handled {
				requests <- "hello"
			}
			ready := stm.NewVar(false)
			err := serveUntil(ctx, ready, requests, func(string) error { return nil })
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.Empty(t, requests)
		})
	}
}

func TestPollPatternReportsAFailure(t *testing.T) {
	requests := make(chan string, 1)
	requests <- "hello"
	err := serveUntil(t.Context(), stm.NewVar(false), requests, func(string) error { return errFunds })
	require.ErrorIs(t, err, errFunds)
}
