package pipeline

import (
	"cmp"
	"context"
	"errors"
	"iter"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/failure"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
)

// Stream produces values when it is called. It passes each to emit, in order and on the caller's
// task, and returns nil after the last. It stops at the first error: its own, emit's or that of ctx.
// Any function that does so can be a source or a stage.
type Stream[T any] func(ctx context.Context, emit func(T) error) error

// Values returns a stream of the values of seq.
func Values[T any](seq iter.Seq[T]) Stream[T] {
	return func(ctx context.Context, emit func(T) error) error {
		for v := range seq {
			if err := ended(ctx); err != nil {
				return err
			}
			if err := emit(v); err != nil {
				return err
			}
		}
		return nil
	}
}

// From returns a stream that takes from source until it is closed and empty.
func From[T any](source prop.Source[T]) Stream[T] {
	return func(ctx context.Context, emit func(T) error) error {
		for v, err := range prop.All(ctx, source) {
			if err == nil {
				err = emit(v)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// Map returns a stage that passes the values of in through a Pool.
func Map[I, O any](in Stream[I], cfg PoolConfig, f func(context.Context, I) (O, error)) Stream[O] {
	return func(ctx context.Context, emit func(O) error) error {
		pool := NewPool(cfg, f)
		return connect(ctx, in, pool, From(pool), emit, pool.Run)
	}
}

// Batch returns a stage that passes the values of in through a Batcher.
func Batch[T any](in Stream[T], cfg BatchConfig[T]) Stream[[]T] {
	return func(ctx context.Context, emit func([]T) error) error {
		batcher := NewBatcher(cfg)
		return connect(ctx, in, batcher, From(batcher), emit, nil)
	}
}

// connect runs one stage: a task feeds in to sink, another runs work if there is any, and the
// caller drains out. An error of in only closes sink, so that earlier values still arrive.
func connect[I, O any](ctx context.Context, in Stream[I], sink prop.Sink[I], out Stream[O], emit func(O) error, work func(context.Context) error) error {
	var upstream, downstream, workers error
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		ctx, cancel := env.WithCancelCause(ctx)
		defer func() { cancel(causeFor(downstream)) }()
		if work != nil {
			s.Go("stage workers", func(context.Context) error { workers = work(ctx); return nil })
		}
		s.Go("stage input", func(context.Context) error {
			upstream = feed(ctx, in, sink)
			return stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { sink.Close(tx); return nil })
		})
		downstream = out(ctx, emit)
		return nil
	})
	for _, cause := range []error{workers, upstream} {
		if _, panicked := errors.AsType[*registry.PanicError](cause); panicked && downstream != nil && !errors.Is(downstream, cause) {
			downstream = failure.Join(downstream, cause) // a panic is reported even if it comes later in the order
		}
	}
	return withCause(ctx, cmp.Or(err, downstream, upstream))
}

func feed[T any](ctx context.Context, in Stream[T], sink prop.Sink[T]) error {
	return in(ctx, func(v T) error {
		if err := ended(ctx); err != nil {
			return err
		}
		_, err := prop.Send(ctx, sink, v)
		return err
	})
}
