package queue_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

// Receivers crash or are cancelled just as values arrive. The wake-ups that were meant for them
// must reach the survivor behind them.
func TestWakeUpSurvivesItsReceiver(t *testing.T) {
	for seed := range uint64(200) {
		r := sim.Run(seed, func(ctx context.Context) error {
			q := queue.FIFO(4, queue.Wait[int]())
			receive := func(ctx context.Context) error { _, err := prop.Recv(ctx, q); return err }
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				for i := range 3 {
					n := simnode.New(ctx, fmt.Sprint("receiver ", i), simnode.Clock{})
					require.NoError(t, n.Start(ctx, receive))
					s.Go("fault", func(ctx context.Context) error {
						_ = env.Sleep(ctx, 2*time.Second)
						if seed%2 == 0 {
							_ = n.Crash(ctx)
						} else {
							_ = n.Stop(ctx, errors.New("stopped"))
						}
						return nil
					})
				}
				_ = env.Sleep(ctx, time.Second)
				s.Go("survivor", receive)
				_ = env.Sleep(ctx, time.Second)
				for v := range 4 {
					_, _ = prop.Send(ctx, q, v)
				}
				return nil
			})
		})
		require.NoError(t, r.Err, "seed %d", seed)
	}
}

func TestLoopEndsWhileValuesAreReady(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	q, why := queue.FIFO(4, queue.Wait[int]()), errors.New("shutdown")
	for v := range 4 {
		_, _ = prop.Send(ctx, q, v)
	}
	var last error
	for _, last = range prop.All(ctx, q) {
		cancel(why)
	}
	require.ErrorIs(t, last, why)
	require.ErrorIs(t, last, context.Canceled)
	next, err := prop.Recv(ctx, q)
	require.NoError(t, err, "a single call that need not wait succeeds")
	require.Equal(t, 1, next)
}

// reruns returns how often change makes the given number of waiting transactions run, in a bubble.
func reruns(t *testing.T, waiters int, wait, change func(*stm.Tx) error) int {
	var runs atomic.Int32
	for range waiters {
		go func() {
			_ = stm.Do(t.Context(), func(tx *stm.Tx) error {
				runs.Add(1)
				return wait(tx)
			})
		}()
		synctest.Wait()
	}
	runs.Store(0)
	require.NoError(t, stm.Do(t.Context(), change))
	synctest.Wait()
	return int(runs.Load())
}

func operations(q *queue.Queue[int]) map[string]func(*stm.Tx) error {
	return map[string]func(*stm.Tx) error{
		"Put": func(tx *stm.Tx) error {
			_, err := q.Put(tx, 1)
			return err
		},
		"Reserve": func(tx *stm.Tx) error {
			_, err := q.Reserve(tx)
			return err
		},
		"Take": func(tx *stm.Tx) error {
			_, err := q.Take(tx)
			return err
		},
		"TakeFirst": func(tx *stm.Tx) error {
			_, err := q.TakeFirst(tx, anyValue)
			return err
		},
	}
}

func TestValueOrFreePlaceWakesOneOfManyWaiters(t *testing.T) {
	const waiters = 20
	synctest.Test(t, func(t *testing.T) {
		for wait, change := range map[string]string{"Take": "Put", "TakeFirst": "Put", "Put": "Take", "Reserve": "Take"} {
			all := shelves(t, 1)
			if change == "Take" {
				all = shelves(t, 1, 0)
				delete(all, "chain") // it is never full
			}
			for name, q := range all {
				runs := reruns(t, waiters, operations(q)[wait], operations(q)[change])
				require.NotZero(t, runs, "%s of a %s", wait, name)
				require.Less(t, runs, waiters/2, "%s of a %s", wait, name)
			}
		}
	})
}

// A transaction that waits after an operation is woken by exactly those that would conflict with it.
func TestPutAndTakeOfAHalfFullFIFODoNotConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for first, second := range map[string]string{"Put": "Take", "Take": "Put"} {
			for _, name := range []string{"ring", "chain"} {
				ops := operations(shelves(t, 8, 1, 2, 3, 4)[name])
				require.NoError(t, stm.Do(t.Context(), ops["Take"])) // the ring's head now knows of the other values
				wait := func(tx *stm.Tx) error {
					_ = ops[first](tx)
					return stm.ErrRetry
				}
				require.Zero(t, reruns(t, 1, wait, ops[second]), "%s of a %s", first, name)
			}
		}
	})
}
