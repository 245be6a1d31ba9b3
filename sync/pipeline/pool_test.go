package pipeline_test

import (
	"context"
	"io"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
)

// fill puts the numbers below n into a pool that has room for them.
func fill(ctx context.Context, t *testing.T, p *pipeline.Pool[int, int], n int) {
	t.Helper()
	for i := range n {
		_, err := prop.Send(ctx, p, i)
		require.NoError(t, err)
	}
}

func TestPoolHoldsExactlyItsCapacity(t *testing.T) {
	ctx := impatient(t)
	for cfg, capacity := range map[pipeline.PoolConfig]int{
		{}: 64, {Workers: 3}: 64, {Workers: 40}: 80, {Workers: 40, Capacity: 1}: 1, {Capacity: 3, Unordered: true}: 3,
	} {
		p := pipeline.NewPool(cfg, identity)
		want := prop.Props{Order: prop.FIFO, Capacity: capacity, Full: prop.Waits}
		if cfg.Unordered {
			want.Order = prop.AsFinished
		}
		require.Equal(t, want, p.Props())
		fill(ctx, t, p, capacity)
		_, err := prop.Send(ctx, p, 0)
		require.ErrorIs(t, err, context.Canceled)
		held := stm.Peek(ctx, p.Len)
		require.Equal(t, capacity, held)
		stm.Commit(t.Context(), p.Close)
		_, err = prop.Send(ctx, p, 0)
		require.Equal(t, prop.ErrClosed, err)
	}
}

func TestDefaultNumberOfWorkers(t *testing.T) {
	firstRound := func(ctx context.Context) (calls int) {
		var started atomic.Int32
		soon, cancel := env.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = pipeline.Map(count(-1), pipeline.PoolConfig{Capacity: 5 + runtime.GOMAXPROCS(0)}, func(ctx context.Context, n int) (int, error) {
			started.Add(1)
			return n, env.Sleep(ctx, time.Hour)
		})(soon, func(int) error { return nil })
		return int(started.Load())
	}
	synctest.Test(t, func(t *testing.T) { require.Equal(t, runtime.GOMAXPROCS(0), firstRound(t.Context())) })
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		assert.Equal(t, 4, firstRound(ctx))
		return nil
	}).Err)
}

func TestFailedPoolStartsNothingAndRepeatsItsError(t *testing.T) {
	ctx, calls := t.Context(), 0
	p := pipeline.NewPool(pipeline.PoolConfig{Workers: 1}, func(_ context.Context, n int) (int, error) {
		calls++
		return n, map[int]error{1: io.EOF}[n]
	})
	fill(ctx, t, p, 4)
	require.NoError(t, p.Run(ctx))
	require.Equal(t, 2, calls)
	for _, want := range []error{nil, io.EOF, io.EOF} {
		stm.Commit(t.Context(), func(tx *stm.Tx) {
			_, err := p.Take(tx)
			require.Equal(t, want, err)
		})
	}
}

// The second call ignores the cancellation, and the third never starts.
func TestStoppedPoolKeepsItsFinishedResults(t *testing.T) {
	for _, closed := range []bool{false, true} {
		ctx, cancel := context.WithCancelCause(t.Context())
		p := pipeline.NewPool(pipeline.PoolConfig{Workers: 1}, func(_ context.Context, n int) (int, error) {
			if n == 1 {
				cancel(io.EOF)
			}
			return n, nil
		})
		fill(ctx, t, p, 3)
		if closed {
			stm.Commit(t.Context(), p.Close)
		}
		require.ErrorIs(t, p.Run(ctx), io.EOF)
		require.Error(t, p.Run(t.Context()), "a second Run changes nothing")
		results, err := prop.Batch(t.Context(), p, 3)
		require.NoError(t, err)
		require.Equal(t, []int{0, 1}, results)
		_, err = prop.Recv(t.Context(), p)
		require.ErrorIs(t, err, io.EOF)
	}
}

func TestStoppedPoolGivesTheCauseThatItsCallLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, io.EOF)
		defer cancel()
		p := pipeline.NewPool(pipeline.PoolConfig{Workers: 1}, func(ctx context.Context, _ int) (int, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		})
		fill(ctx, t, p, 1)
		require.ErrorIs(t, p.Run(ctx), io.EOF)
	})
}

func TestStoppedPoolWithoutValuesDoesNotPassForClosed(t *testing.T) {
	for _, cause := range []error{io.EOF, prop.ErrClosed, stm.ErrRetry} {
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(cause)
		p := pipeline.NewPool(pipeline.PoolConfig{}, identity)
		require.ErrorIs(t, p.Run(ctx), context.Canceled)
		_, err := prop.Recv(impatient(t), p)
		require.ErrorContains(t, err, cause.Error())
		require.NotEqual(t, prop.ErrClosed, err)
		_, err = prop.Send(impatient(t), p, 1)
		require.ErrorContains(t, err, cause.Error())
	}
}

func TestEarlierFailureComesFirstEvenIfItIsSlower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := pipeline.Map(count(2), pipeline.PoolConfig{Workers: 2}, func(ctx context.Context, n int) (int, error) {
			assert.NoError(t, env.Sleep(ctx, time.Duration(2-n)))
			return n, []error{io.EOF, io.ErrClosedPipe}[n]
		})(t.Context(), func(int) error { return nil })
		require.Equal(t, io.EOF, err)
	})
}
