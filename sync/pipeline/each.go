package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/synodkit/synod/registry"
)

// Each calls f for every value of the stream, with at most workers calls at once, and returns when
// all calls have returned. It is an unordered [Map] without results. For a slice, pass
// Values(slices.Values(s)).
//
// Each returns nil only if f has returned nil for every value. The first error of f is returned. It
// cancels the stream and the other calls, as a failure cancels a scope, and the remaining values are
// skipped. If ctx ends before that, it does the same, and its error is returned instead of any that f
// returns later. An error of the stream is returned after the calls for the earlier values, unless one
// of those fails. A panic of f or of the stream cancels the calls and is returned as a *registry.PanicError.
//
// The stream runs on a task of its own, and waits while all workers are busy. So at most workers+1
// values have left the stream and are unfinished, however long it is.
//
// With 0 workers, Each uses the default of PoolConfig.Workers. A negative number panics. All workers
// start at once, even for few values, so do not pass a huge number to mean no limit.
func Each[T any](ctx context.Context, values Stream[T], workers int, f func(context.Context, T) error) error {
	if workers < 0 {
		panic(fmt.Sprintf("pipeline: workers is %d, minimum is 0", workers))
	}
	workers = cmp.Or(workers, defaultWorkers(ctx))
	// A larger capacity would take values from the stream early, only to drop them after a failure.
	cfg := PoolConfig{Workers: workers, Capacity: workers, Unordered: true}
	var first atomic.Pointer[error] // of a call that was not cancelled
	call := func(calls context.Context, v T) (struct{}, error) {
		err := f(calls, v)
		if err != nil && calls.Err() == nil && ctx.Err() == nil {
			first.CompareAndSwap(nil, new(err))
		}
		return struct{}{}, err
	}
	err := Map(values, cfg, call)(ctx, func(struct{}) error { return nil })
	_, panicked := errors.AsType[*registry.PanicError](err)
	// Once ctx has ended, Map drops the results that are not taken, so a failure would pass for a clean stop.
	if failed := first.Load(); failed != nil && ctx.Err() != nil && !panicked {
		return *failed
	}
	return err
}
