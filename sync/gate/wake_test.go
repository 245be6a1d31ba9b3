package gate_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

func TestRefusedTransactionWakesWhenItsUnitsAreDue(t *testing.T) {
	for name, try := range map[string]func(*stm.Tx, int) bool{
		"Allow": gate.NewLimiter(time.Second, 3).Allow,
		"Fill":  gate.NewLeakyBucket(time.Second, 3).Fill,
	} {
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			start, got := env.Now(ctx), []time.Duration{}
			for range 3 {
				if err := stm.Await(ctx, func(tx *stm.Tx) bool { return try(tx, 2) }); err != nil {
					return err
				}
				got = append(got, env.Since(ctx, start))
			}
			require.Equal(t, []time.Duration{0, time.Second, 3 * time.Second}, got, name)
			return nil
		}).Err, name)
	}
}

// countedJobs counts the runs of the transactions that take from it.
type countedJobs struct {
	*queue.Queue[string]
	runs int
}

func (c *countedJobs) Take(tx *stm.Tx) (string, error) {
	c.runs++
	return c.Queue.Take(tx)
}

func TestJobAndPermitWakeOneWorker(t *testing.T) {
	const workers, jobsEach, runsPerJobMax = 100, 2, 3
	jobs := &countedJobs{Queue: queue.FIFO(workers*jobsEach, queue.Wait[string]())}
	line, permits := prop.NewLine("workers"), gate.NewSemaphore(4)
	work := func(ctx context.Context) error {
		for range jobsEach {
			if _, err := takeJob(ctx, line, jobs, permits); err != nil {
				return err
			}
			if err := env.Sleep(ctx, time.Duration(1+env.Rand(ctx).IntN(1e6))); err != nil {
				return err
			}
			stm.Commit(ctx, func(tx *stm.Tx) {
				permits.Release(tx, 1)
			})
		}
		return nil
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		for range workers * jobsEach {
			if _, err := prop.Send(ctx, jobs.Queue, "job"); err != nil {
				return err
			}
		}
		return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			for range workers {
				s.Go("worker", work)
			}
			return nil
		})
	}).Err)
	require.LessOrEqual(t, jobs.runs, runsPerJobMax*workers*jobsEach)
}

// An idle worker is first in its line, and holds up whoever comes after it although permits are free.
func TestTakerOfAPermitAloneNeedsItsOwnLine(t *testing.T) {
	takeBesideIdleWorker := func(workers, own *prop.Line) error {
		return sim.Run(1, func(ctx context.Context) error {
			jobs, permits := queue.FIFO(1, queue.Wait[string]()), gate.NewSemaphore(4)
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				s.Go("worker", func(ctx context.Context) error {
					_, err := takeJob(ctx, workers, jobs, permits)
					return err
				})
				if err := env.Sleep(ctx, time.Second); err != nil {
					return err
				}
				_, err := prop.InLine(ctx, own, func(tx *stm.Tx) (prop.Lost[string], error) {
					tx.Check(permits.TryAcquire(tx, 1))
					return jobs.Put(tx, "job")
				})
				return err
			})
		}).Err
	}
	require.NoError(t, takeBesideIdleWorker(prop.NewLine("workers"), prop.NewLine("producers")))
	shared := prop.NewLine("all")
	require.ErrorAs(t, takeBesideIdleWorker(shared, shared), new(*sim.DeadlockError))
}

func TestOnlyTheLastCountWakesAWaitForALatch(t *testing.T) {
	l := gate.NewLatch(2)
	wait := func(tx *stm.Tx) { _ = l.Wait(tx) }
	require.False(t, wakes(t, wait, l.CountDown))
	require.True(t, wakes(t, wait, l.CountDown))
	require.False(t, wakes(t, wait, l.CountDown))
}

// wakeCounter counts the calls of Err, which a transaction makes after each wait.
type wakeCounter struct {
	context.Context
	calls *atomic.Int32
}

func (c wakeCounter) Err() error {
	c.calls.Add(1)
	return c.Context.Err()
}

func TestOnlyTheLastArrivalAtABarrierWakesTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, first := gate.NewBarrier(3), wakeCounter{t.Context(), new(atomic.Int32)}
		for range 2 {
			lasts := make(chan bool, 3)
			var calls [2]int32
			for i, ctx := range []context.Context{first, t.Context()} {
				go func() {
					last, _ := b.Await(ctx)
					lasts <- last
				}()
				synctest.Wait()
				calls[i] = first.calls.Load()
				arrived := stm.Peek(t.Context(), b.Arrived)
				require.Equal(t, i+1, arrived)
			}
			require.Equal(t, calls[0], calls[1])
			require.Empty(t, lasts)
			last, err := b.Await(t.Context())
			require.NoError(t, err)
			require.Equal(t, []bool{true, false, false}, []bool{last, <-lasts, <-lasts})
		}
	})
}

func TestWaitForAPausedBucketSleepsUntilResume(t *testing.T) {
	for name, ready := range map[string]func(*gate.LeakyBucket, *stm.Tx) bool{
		"Empty": (*gate.LeakyBucket).Empty,
		"Fill":  func(b *gate.LeakyBucket, tx *stm.Tx) bool { return b.Fill(tx, 2) },
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, b, start := t.Context(), gate.NewLeakyBucket(time.Second, 2), time.Now()
			require.NoError(t, do(ctx, func(tx *stm.Tx) {
				b.Pause(tx)
				b.TopUp(tx, 2)
			}))
			go func() {
				_ = env.Sleep(ctx, time.Minute)
				_ = do(ctx, b.Resume)
			}()
			var runs atomic.Int32
			require.NoError(t, do(ctx, func(tx *stm.Tx) {
				runs.Add(1)
				tx.Check(ready(b, tx))
			}))
			require.Equal(t, time.Minute+2*time.Second, time.Since(start), name)
			require.Less(t, int(runs.Load()), 10, name)
		})
	}
}
