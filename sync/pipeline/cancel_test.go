package pipeline_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
)

func TestFailureCancelsLaterCallsOnly(t *testing.T) {
	bad := errors.New("disk full")
	simtest.Check(t, func(ctx context.Context) error {
		var causes [4]error
		aborted := &registry.AbortedError{Failure: bad}
		p := pipeline.NewPool(pipeline.PoolConfig{Workers: 4}, func(ctx context.Context, i int) (int, error) {
			err := env.Sleep(ctx, []time.Duration{time.Minute, time.Second, time.Hour, time.Hour}[i])
			causes[i] = context.Cause(ctx)
			if i == 1 {
				return 0, bad
			}
			return i, err
		})
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("pool", p.Run)
			for i := range 4 {
				_, _ = prop.Send(ctx, p, i)
			}
			_, first := prop.Recv(ctx, p)
			_, second := prop.Recv(ctx, p)
			_, refusal := prop.Send(ctx, p, 0)
			assert.Equal(t, []error{nil, bad, bad}, []error{first, second, refusal})
			return nil
		})
		assert.Equal(t, [4]error{nil, nil, aborted, aborted}, causes)
		return err
	})
}

func TestEveryStageKeepsTheCause(t *testing.T) {
	bad := errors.New("disk full")
	values := pipeline.Values(slices.Values(make([]int, 1000)))
	same := func(ctx context.Context, i int) (int, error) { return i, ctx.Err() }
	count := func(_ context.Context, batch []int) (int, error) { return len(batch), nil }
	simtest.Check(t, func(ctx context.Context) error {
		for _, stream := range []pipeline.Stream[int]{
			values, pipeline.Map(values, pipeline.PoolConfig{Capacity: 2}, same),
			pipeline.Map(pipeline.Batch(values, pipeline.BatchConfig[int]{Size: 2}), pipeline.PoolConfig{Capacity: 2}, count),
		} {
			ctx, cancel := env.WithCancelCause(ctx)
			err := stream(ctx, func(int) error { cancel(bad); return nil })
			assert.ErrorIs(t, err, bad)
			assert.ErrorIs(t, err, context.Canceled)
		}
		var upstream error
		source := func(ctx context.Context, emit func(int) error) error { upstream = values(ctx, emit); return upstream }
		_ = pipeline.Map(source, pipeline.PoolConfig{Capacity: 2}, same)(ctx, func(int) error { return bad })
		assert.ErrorIs(t, upstream, context.Canceled)
		assert.NotErrorIs(t, upstream, bad)
		assert.Equal(t, bad, failureIn(upstream))
		return nil
	}, simtest.Runs(50))
}

func TestCancellationHidesNoPanic(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		ctx, cancel := env.WithCancelCause(ctx)
		err := pipeline.Map(count(1), pipeline.PoolConfig{}, func(ctx context.Context, _ int) (int, error) {
			cancel(nil)
			_ = env.Sleep(env.WithoutCancel(ctx), time.Second) // the consumer sees the cancellation first
			panic("bug")
		})(ctx, func(int) error { return nil })
		assert.ErrorAs(t, err, new(*registry.PanicError))
		assert.NotErrorIs(t, err, context.Canceled)
		return nil
	}, simtest.Runs(50))
}

// failureIn returns the failure for which a wait was cancelled, or nil.
func failureIn(err error) error {
	if aborted, ok := errors.AsType[*registry.AbortedError](err); ok {
		return aborted.Failure
	}
	return nil
}
