package pipeline_test

import (
	"context"
	"io"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
)

// impatient returns a context under which a call fails instead of waiting.
func impatient(t *testing.T) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

func weighedBatcher() *pipeline.Batcher[int] {
	return pipeline.NewBatcher(pipeline.BatchConfig[int]{
		Size:      4,
		Delay:     time.Hour,
		WeightMax: 10,
		Weigh:     func(n int) int { return n },
	})
}

func TestBatchIsDueOnceItReachesItsWeight(t *testing.T) {
	ctx := impatient(t)
	for _, c := range []struct{ put, batch []int }{
		{[]int{4, 0, 5}, nil},
		{[]int{4, 0, 6}, []int{4, 0, 6}},
		{[]int{4, 0, 7}, []int{4, 0}},
	} {
		b := weighedBatcher()
		for _, weight := range c.put {
			_, err := prop.Send(ctx, b, weight)
			require.NoError(t, err)
		}
		batch, _ := stm.Atomically(ctx, b.Take)
		require.Equal(t, c.batch, batch, "after %v", c.put)
	}
	_, err := prop.Send(ctx, weighedBatcher(), -1)
	require.ErrorContains(t, err, "weight is -1")
}

func TestBatcherHoldsExactlyItsCapacity(t *testing.T) {
	ctx := impatient(t)
	b := pipeline.NewBatcher(pipeline.BatchConfig[int]{Size: 2, Capacity: 3})
	for i := range 3 {
		_, err := prop.Send(ctx, b, i)
		require.NoError(t, err)
	}
	_, err := prop.Send(ctx, b, 3)
	require.ErrorIs(t, err, context.Canceled)
}

func TestPoolStartsNoMoreWorkersThanItsCapacity(t *testing.T) {
	sum := 0
	results := pipeline.Map(count(5), pipeline.PoolConfig{Workers: math.MaxInt, Capacity: 2}, identity)
	require.NoError(t, results(t.Context(), func(n int) error {
		sum += n
		return nil
	}))
	require.Equal(t, 10, sum)
}

func TestCallMayFailBeforeTheOtherWorkersHaveStarted(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		fail := func(context.Context, int) (int, error) { return 0, io.EOF }
		p := pipeline.NewPool(pipeline.PoolConfig{Workers: 8, Unordered: true}, fail)
		_, err := prop.Send(ctx, p, 1)
		require.NoError(t, err)
		require.NoError(t, p.Run(ctx))
		_, err = prop.Recv(ctx, p)
		require.ErrorIs(t, err, io.EOF)
		return nil
	}, simtest.Runs(20))
}
