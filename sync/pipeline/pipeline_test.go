package pipeline_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func bothWorlds(t *testing.T, program simtest.Scenario) {
	t.Helper()
	for range 20 {
		require.NoError(t, program(t.Context()))
	}
	simtest.Check(t, program, simtest.Runs(30))
}

// count is the numbers below n, or all of them if n is negative.
func count(n int) pipeline.Stream[int] {
	return pipeline.Values(func(yield func(int) bool) {
		for i := 0; i != n && yield(i); i++ {
		}
	})
}

func identity(_ context.Context, n int) (int, error) { return n, nil }

func TestMapKeepsOrderAndBounds(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		started, running, mostRunning, mostAhead, got := 0, 0, 0, 0, 0
		err := pipeline.Map(count(20), pipeline.PoolConfig{Workers: 3, Capacity: 5}, func(ctx context.Context, n int) (int, error) {
			started++
			running++
			defer func() { running-- }()
			mostRunning, mostAhead = max(mostRunning, running), max(mostAhead, started-got)
			return n, env.Sleep(ctx, time.Hour>>(n%10))
		})(ctx, func(n int) error {
			require.Equal(t, got, n)
			got++
			return nil
		})
		require.Equal(t, []int{20, 3, 5}, []int{got, mostRunning, mostAhead})
		return err
	}, simtest.Runs(30))
}

func TestFirstErrorInOrderFollowsEarlierValues(t *testing.T) {
	for _, first := range []error{io.EOF, prop.ErrClosed, stm.ErrRetry, context.Canceled} {
		bothWorlds(t, func(ctx context.Context) error {
			failing := pipeline.Map(count(-1), pipeline.PoolConfig{Capacity: 8}, func(_ context.Context, n int) (int, error) {
				return n, map[int]error{5: first, 6: errors.New("later")}[n]
			})
			var got []int
			err := pipeline.Batch(pipeline.Map(failing, pipeline.PoolConfig{}, identity), pipeline.BatchConfig[int]{Size: 2})(ctx,
				func(b []int) error { got = append(got, b...); return nil })
			require.Equal(t, []int{0, 1, 2, 3, 4}, got)
			require.ErrorContains(t, err, first.Error())
			return nil
		})
	}
}

func TestPanicCancelsEarlierCalls(t *testing.T) {
	bothWorlds(t, func(ctx context.Context) error {
		err := pipeline.Map(count(-1), pipeline.PoolConfig{Workers: 3}, func(ctx context.Context, n int) (int, error) {
			if n == 2 {
				panic("worker")
			}
			return n, env.Sleep(ctx, time.Hour)
		})(ctx, func(int) error { return errors.New("a value came") })
		require.ErrorAs(t, err, new(*registry.PanicError))
		require.NotContains(t, err.Error(), "a value came")
		return nil
	})
}

func TestWeightsDoNotOverflow(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		b := pipeline.NewBatcher(pipeline.BatchConfig[int]{Size: 9, Delay: time.Hour, WeightMax: math.MaxInt, Weigh: func(n int) int { return n }})
		start, weights := env.Now(ctx), []int{2, math.MaxInt, math.MaxInt, 1}
		for _, n := range weights {
			_, err := prop.Send(ctx, b, n)
			require.NoError(t, err)
		}
		for _, n := range weights {
			require.Equal(t, start, env.Now(ctx))
			batch, err := b.Next(ctx)
			require.NoError(t, err)
			require.Equal(t, []int{n}, batch)
		}
		require.Equal(t, start.Add(time.Hour), env.Now(ctx))
		return nil
	}).Err)
}

func TestEndlessStreamsStop(t *testing.T) {
	bothWorlds(t, func(ctx context.Context) error {
		small := pipeline.PoolConfig{Capacity: 2}
		endless := pipeline.Map(pipeline.Map(count(-1), small, identity), small, identity)
		require.Equal(t, io.EOF, endless(ctx, func(int) error { return io.EOF }))

		limited, cancel := env.WithCancel(ctx)
		defer cancel()
		for range 2 { // cancelled while it runs, then before
			require.ErrorIs(t, endless(limited, func(int) error { cancel(); return nil }), context.Canceled)
		}
		panics := pipeline.Map(endless, small, func(context.Context, int) (int, error) { panic("worker") })
		require.ErrorAs(t, pipeline.Map(panics, small, identity)(ctx, func(int) error { return nil }), new(*registry.PanicError))
		return nil
	})
}

func TestStoppedPoolReleasesItsUsers(t *testing.T) {
	bothWorlds(t, func(ctx context.Context) error {
		running, cancel := env.WithCancel(ctx)
		p := pipeline.NewPool(pipeline.PoolConfig{Capacity: 1}, func(ctx context.Context, n int) (int, error) { cancel(); return n, ctx.Err() })
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("pool", func(context.Context) error { require.ErrorIs(t, p.Run(running), context.Canceled); return nil })
			_, first := prop.Send(ctx, p, 1)
			_, err := prop.Send(ctx, p, 2)
			require.ErrorIs(t, err, context.Canceled)
			_, err = prop.Recv(ctx, p)
			require.ErrorIs(t, err, context.Canceled)
			require.ErrorContains(t, p.Run(ctx), "twice")
			return first
		})
	})
}

func TestBatchesBySizeWeightAgeAndClose(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		source := func(ctx context.Context, emit func(int) error) error {
			return errors.Join(emit(1), emit(1), emit(1), emit(6), emit(5), emit(11), emit(2),
				env.Sleep(ctx, time.Second), emit(3), env.Sleep(ctx, 9*time.Second), emit(4))
		}
		start, got := env.Now(ctx), ""
		cfg := pipeline.BatchConfig[int]{Size: 3, Delay: 2 * time.Second, WeightMax: 10, Weigh: func(n int) int { return n }}
		err := pipeline.Batch(source, cfg)(ctx, func(b []int) error { got += fmt.Sprint(b, env.Since(ctx, start), ","); return nil })
		require.Equal(t, "[1 1 1] 0s,[6] 0s,[5] 0s,[11] 0s,[2 3] 2s,[4] 10s,", got)
		return err
	}, simtest.Runs(30))
}

func TestCancelledNextLosesNothing(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		b := pipeline.NewBatcher(pipeline.BatchConfig[int]{Size: 2, Delay: time.Minute})
		limited, cancel := env.WithTimeout(ctx, time.Second)
		defer cancel()
		_, sent := prop.Send(ctx, b, 1)
		_, err := b.Next(limited)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		batch, err := b.Next(ctx)
		require.Equal(t, []int{1}, batch)
		return errors.Join(sent, err)
	}).Err)
}

func TestInvalidConfigurationsPanic(t *testing.T) {
	require.Panics(t, func() { pipeline.NewPool(pipeline.PoolConfig{Workers: -1}, identity) })
	require.Panics(t, func() { pipeline.NewPool(pipeline.PoolConfig{Capacity: -1}, identity) })
	weigh := func(n int) int { return n }
	for _, cfg := range []pipeline.BatchConfig[int]{
		{}, {Size: 2, Capacity: 1}, {Size: 1, Delay: -1},
		{Size: 1, WeightMax: 1}, {Size: 1, Weigh: weigh}, {Size: 1, Weigh: weigh, WeightMax: -1},
	} {
		require.Panics(t, func() { pipeline.NewBatcher(cfg) })
	}
}
