package registry_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

// nested runs leaf below depth scopes, each in a task of the one above. wrap sees every task's context.
func nested(ctx context.Context, depth int, wrap func(context.Context) context.Context, leaf func(context.Context) error) error {
	if depth == 0 {
		return leaf(ctx)
	}
	return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		s.Go("t", func(ctx context.Context) error { return nested(wrap(ctx), depth-1, wrap, leaf) })
		return nil
	})
}

func unwrapped(ctx context.Context) context.Context { return ctx }

// countingContext counts the calls that pass through it.
type countingContext struct {
	context.Context
	steps *atomic.Int64
}

func (c countingContext) Err() error { c.steps.Add(1); return c.Context.Err() }
func (c countingContext) Deadline() (time.Time, bool) {
	c.steps.Add(1)
	return c.Context.Deadline()
}

// countingError counts the walks that reach it.
type countingError struct {
	error
	steps *atomic.Int64
}

func (e *countingError) Unwrap() error { e.steps.Add(1); return e.error }

func TestNestingTakesLinearSteps(t *testing.T) {
	steps := func(depth int) int64 {
		var n atomic.Int64
		at := time.Now().Add(time.Hour)
		ctx, cancel := context.WithDeadline(t.Context(), at)
		defer cancel()
		err := nested(ctx, depth, func(ctx context.Context) context.Context {
			if got, ok := ctx.Deadline(); !ok || !got.Equal(at) {
				t.Errorf("deadline is %v, want %v", got, at)
			}
			return countingContext{ctx, &n}
		}, func(ctx context.Context) error { cancel(); return ctx.Err() })
		require.ErrorIs(t, err, context.Canceled)
		return n.Load()
	}
	require.Less(t, steps(512), 6*steps(128))
}

// yieldingContext lets all other tasks run before it reports a cancellation.
type yieldingContext struct{ context.Context }

func (c yieldingContext) Err() error {
	err := c.Context.Err()
	for i := 0; err != nil && i < 100; i++ {
		runtime.Gosched()
	}
	return err
}

// While the first task waits at the root for the cancellation to end, the others must not all follow it there.
func TestNestedTasksShareOneWalkToTheRoot(t *testing.T) {
	const depth = 400
	var steps atomic.Int64
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var nest func(ctx context.Context, left int) error
	nest = func(ctx context.Context, left int) error {
		return registry.Run(countingContext{ctx, &steps}, func(ctx context.Context, s *registry.Scope) error {
			done := ctx.Done()
			if left == 0 {
				cancel()
			} else {
				s.Go("t", func(ctx context.Context) error { return nest(ctx, left-1) })
			}
			<-done
			return ctx.Err()
		})
	}
	require.ErrorIs(t, nest(yieldingContext{ctx}, depth), context.Canceled)
	require.Less(t, steps.Load(), int64(60*depth))
}

// The error of the innermost task passes through all scopes. Only the nearest few may look at all of it.
func TestDeepErrorIsNotWalkedByEveryScope(t *testing.T) {
	const depth = 64
	cause := errors.New("cause")
	for _, result := range []error{context.Canceled, cause, errBoom} {
		bothWorlds(t, func(ctx context.Context, t require.TestingT) {
			var walks atomic.Int64
			ctx, cancel := env.WithCancelCause(ctx)
			defer cancel(nil)
			var got error
			err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				s.Go("top", func(ctx context.Context) error {
					got = nested(ctx, depth, unwrapped, func(context.Context) error {
						cancel(cause)
						return &countingError{result, &walks}
					})
					return got
				})
				return nil
			})
			require.Less(t, walks.Load(), int64(5))
			require.ErrorIs(t, err, result)
			require.EqualError(t, got, strings.Repeat("t: ", depth)+result.Error())
		})
	}
}

// A deep echo is left out of the result, whether it repeats the cause or another failure.
func TestDeepErrorsAreJudgedLikeOthers(t *testing.T) {
	first, second := errors.New("first"), errors.New("second")
	for result, want := range map[error]int{first: 1, context.Canceled: 1, second: 2} {
		err := registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
			reached := make(chan struct{})
			s.Go("deep", func(ctx context.Context) error {
				return nested(ctx, 40, unwrapped, func(ctx context.Context) error {
					close(reached)
					<-ctx.Done()
					return result
				})
			})
			<-reached
			return first
		})
		require.Len(t, strings.Split(err.Error(), "\n"), want, "%v", result)
	}
}

func TestDeepPathAndErrorTextTakeLinearMemory(t *testing.T) {
	const depth = 1000
	var before, after runtime.MemStats
	var inner context.Context
	err := nested(t.Context(), depth, unwrapped, func(ctx context.Context) error { inner = ctx; return errBoom })
	runtime.ReadMemStats(&before)
	path, text := registry.Path(inner), err.Error()
	runtime.ReadMemStats(&after)
	require.Equal(t, strings.Repeat("t/", depth-1)+"t", path)
	require.Len(t, text, 3*depth+len(errBoom.Error()))
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(400*depth))
}
