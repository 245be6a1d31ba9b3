package gate_test

import (
	"context"
	"testing"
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
				if err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(try(tx, 2)); return nil }); err != nil {
					return err
				}
				got = append(got, env.Now(ctx).Sub(start))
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
			_ = stm.Do(ctx, func(tx *stm.Tx) error { // never waits
				permits.Release(tx, 1)
				return nil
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
