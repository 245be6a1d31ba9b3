package dataflow_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/sync/dataflow"
)

var errFirst, errSecond = errors.New("first"), errors.New("second")

func TestValueGetsEachInputInItsPlaceWhicheverIsSlowest(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		slow := env.Choose(ctx, "slow", 3)
		return dataflow.Run(ctx, func(ctx context.Context, g *dataflow.Graph) error {
			var in [3]*dataflow.Value[int]
			for i := range in {
				in[i] = dataflow.New(g, "input", func(ctx context.Context) (int, error) {
					assert.Equal(t, "input", registry.Path(ctx))
					if i == slow {
						return i + 1, env.Sleep(ctx, time.Second)
					}
					return i + 1, nil
				})
			}
			two := dataflow.From2(g, "two", in[0], in[1], func(_ context.Context, a, b int) (int, error) { return 10*a + b, nil })
			three := dataflow.From3(g, "three", in[0], in[1], in[2], func(_ context.Context, a, b, c int) (int, error) {
				return 100*a + 10*b + c, nil
			})
			got, err := dataflow.All(g, "all", two, three).Wait(ctx)
			assert.Equal(t, []int{12, 123}, got)
			return err
		})
	})
}

func TestEveryFailureIsReturnedOnceAndGivesNoResult(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		err := dataflow.Run(ctx, func(ctx context.Context, g *dataflow.Graph) error {
			a, b := dataflow.New(g, "a", after(time.Second, errFirst)), dataflow.New(g, "b", after(time.Minute, errSecond))
			got, failure := a.Wait(ctx)
			assert.Zero(t, got)
			assert.Equal(t, &dataflow.Error{Name: "a", Err: errors.Join(errFirst)}, failure)
			_, _ = b.Wait(ctx)
			_, inherited := dataflow.All(g, "both", a, b).Wait(ctx)
			assert.Same(t, failure, inherited, "of two failed inputs, the first counts")
			return nil
		})
		assert.EqualError(t, err, "a: first\nb: second")
		return nil
	})
}

func TestWaitEndsWithItsContextAndTheValueGoesOn(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		return dataflow.Run(ctx, func(ctx context.Context, g *dataflow.Graph) error {
			slow := dataflow.New(g, "slow", after(time.Hour, nil))
			short, cancel := env.WithTimeout(ctx, time.Second)
			defer cancel()
			_, err := slow.Wait(short)
			assert.ErrorIs(t, err, context.DeadlineExceeded)
			_, err = slow.Wait(ctx)
			return err
		})
	})
}

// After the cancellation one value succeeds, and one fails for a reason of its own.
func TestCancelledGraphKeepsANewFailureAndTellsDependantsItsCause(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		ctx, cancel := env.WithCancelCause(ctx)
		var dependant *dataflow.Value[int]
		err := dataflow.Run(ctx, func(_ context.Context, g *dataflow.Graph) error {
			dataflow.New(g, "failing", func(ctx context.Context) (int, error) {
				_ = env.Sleep(ctx, time.Hour)
				return 0, errSecond
			})
			input := dataflow.New(g, "input", func(ctx context.Context) (int, error) {
				err := env.Sleep(ctx, time.Second)
				cancel(errFirst)
				return 1, err
			})
			dependant = dataflow.From(g, "dependant", input, func(context.Context, int) (int, error) { panic("called") })
			return nil
		})
		assert.EqualError(t, err, "failing: second")
		_, err = dependant.Wait(ctx)
		assert.ErrorIs(t, err, errFirst)
		return nil
	})
}

func TestNoFunctionBeginsAfterTheCancellation(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		ctx, cancel := env.WithCancel(ctx)
		cancelled := false
		_ = dataflow.Run(ctx, func(_ context.Context, g *dataflow.Graph) error {
			dataflow.New(g, "ready", func(context.Context) (int, error) {
				assert.False(t, cancelled)
				return 0, nil
			})
			cancel()
			cancelled = true
			return nil
		})
		return nil
	})
}

func TestErrorOfTheBodyAloneIsReturnedAsItIs(t *testing.T) {
	require.Same(t, errFirst, dataflow.Run(t.Context(), func(context.Context, *dataflow.Graph) error { return errFirst }))
}

func TestInputOfAnotherGraphPanics(t *testing.T) {
	require.NoError(t, dataflow.Run(t.Context(), func(ctx context.Context, other *dataflow.Graph) error {
		foreign := dataflow.New(other, "foreign", after(0, nil))
		return dataflow.Run(ctx, func(_ context.Context, g *dataflow.Graph) error {
			own := dataflow.New(g, "own", after(0, nil))
			for _, input := range []*dataflow.Value[int]{foreign, {}} {
				require.PanicsWithValue(t, `dataflow: input 1 of "all" does not belong to its graph`, func() {
					dataflow.All(g, "all", own, input)
				})
			}
			return nil
		})
	}))
}
