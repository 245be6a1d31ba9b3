package pipeline_test

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
)

// listBatcher is what a Batcher promises, for values that are their own weights.
type listBatcher struct {
	cfg    pipeline.BatchConfig[int]
	values []int
	times  []time.Time
	closed bool
}

// put returns context.Canceled in place of a wait, and so does take.
func (l *listBatcher) put(v int) error {
	switch {
	case l.closed:
		return prop.ErrClosed
	case len(l.values) == max(l.cfg.Capacity, l.cfg.Size):
		return context.Canceled
	}
	l.values, l.times = append(l.values, v), append(l.times, time.Now())
	return nil
}

func (l *listBatcher) take() ([]int, error) {
	n, weight := 0, 0
	for i, v := range l.values {
		weight += v
		if i == 0 || i < l.cfg.Size && (l.cfg.Weigh == nil || weight <= l.cfg.WeightMax) {
			n++
		}
	}
	full := len(l.values) >= l.cfg.Size || l.cfg.Weigh != nil && weight >= l.cfg.WeightMax
	switch {
	case n == 0 && l.closed:
		return nil, prop.ErrClosed
	case n == 0, !full && !l.closed && time.Since(l.times[0]) < l.cfg.Delay:
		return nil, context.Canceled
	}
	batch := l.values[:n]
	l.values, l.times = l.values[n:], l.times[n:]
	return batch, nil
}

func TestBatcherAgreesWithAList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := impatient(t), rand.New(rand.NewPCG(1, 2))
		for range 200 {
			cfg := pipeline.BatchConfig[int]{Size: 1 + r.IntN(4), Delay: time.Duration(r.IntN(4))}
			cfg.Capacity = r.IntN(2) * (cfg.Size + r.IntN(4))
			if cfg.WeightMax = r.IntN(2) * r.IntN(8); cfg.WeightMax > 0 {
				cfg.Weigh = func(v int) int { return v }
			}
			b, list := pipeline.NewBatcher(cfg), listBatcher{cfg: cfg}
			require.Equal(t, prop.Props{Order: prop.FIFO, Capacity: max(cfg.Capacity, cfg.Size), Full: prop.Waits}, b.Props())
			for range 40 {
				switch op := r.IntN(40); {
				case op < 20:
					_, err := prop.Send(ctx, b, op%5)
					require.ErrorIs(t, err, list.put(op%5), "%+v", list)
				case op < 30:
					want, wantErr := list.take()
					got, err := b.Next(ctx)
					require.ErrorIs(t, err, wantErr, "%+v", list)
					require.Equal(t, want, got, "%+v", list)
				case op < 39:
					require.NoError(t, env.Sleep(t.Context(), 1))
				default:
					stm.Commit(t.Context(), b.Close)
					list.closed = true
				}
				held := stm.Peek(ctx, b.Len)
				require.Len(t, list.values, held)
			}
		}
	})
}

func TestCallersOfNextTakeTurns(t *testing.T) {
	stepsEach := func(callers int) int {
		report := sim.Run(1, func(ctx context.Context) error {
			b := pipeline.NewBatcher(pipeline.BatchConfig[int]{Size: 2, Delay: time.Second})
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				for range callers {
					s.Go("consumer", func(ctx context.Context) error {
						_, err := b.Next(ctx)
						return err
					})
				}
				return count(callers)(ctx, func(n int) error {
					if _, err := prop.Send(ctx, b, n); err != nil {
						return err
					}
					return env.Sleep(ctx, time.Minute)
				})
			})
		})
		require.NoError(t, report.Err)
		return report.Steps / callers
	}
	require.LessOrEqual(t, stepsEach(100), 2*stepsEach(4))
}

func TestChangeWakesOneOfManyWaiters(t *testing.T) {
	const waiters = 20
	synctest.Test(t, func(t *testing.T) {
		wakesOne := func(name string, wait, change func(*stm.Tx) error) {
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
			require.NotZero(t, runs.Load(), name)
			require.Less(t, int(runs.Load()), waiters/2, name)
		}
		for _, waitsToPut := range []bool{false, true} {
			b, p := pipeline.NewBatcher(pipeline.BatchConfig[int]{Size: 1}), pipeline.NewPool(pipeline.PoolConfig{Capacity: 1}, identity)
			go func() { _ = p.Run(t.Context()) }()
			for name, c := range map[string]struct{ put, take func(*stm.Tx) error }{
				"batcher": {func(tx *stm.Tx) error {
					_, err := b.Put(tx, 1)
					return err
				}, func(tx *stm.Tx) error {
					_, err := b.Take(tx)
					return err
				}},
				"pool": {func(tx *stm.Tx) error {
					_, err := p.Put(tx, 1)
					return err
				}, func(tx *stm.Tx) error {
					_, err := p.Take(tx)
					return err
				}},
			} {
				if waitsToPut {
					wakesOne(name, c.put, c.take)
				} else {
					wakesOne(name, c.take, c.put)
				}
			}
		}
	})
}

func TestDeadlockNamesTheBatcher(t *testing.T) {
	b := pipeline.NewBatcher(pipeline.BatchConfig[int]{Size: 1}).Label("writes")
	next := func(ctx context.Context) error {
		_, err := b.Next(ctx)
		return err
	}
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("second", next)
			return next(ctx)
		})
	})
	for _, name := range []string{`writes[^.]`, `writes\.closed`, `writes\.serving`} {
		require.Regexp(t, name, report.Err)
	}
}
