package process

import (
	"cmp"
	"context"
	"errors"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// StartTasks calls start with a scope for tasks that run until s is cancelled. If s has an ordered stop,
// they also run until everything that was started in s after them has ended.
func StartTasks(ctx context.Context, s *registry.Scope, name string, start func(*registry.Scope)) error {
	if !s.StopsInOrder() {
		start(s)
		return nil
	}
	// Run waits for this task, but not for daemons. The task also fails s at once when one of start's
	// has failed, so the timeout of s runs even if another one hangs.
	failure := stm.NewVar[error](nil)
	reported := stm.NewVar(false)
	s.Go(name, func(ctx context.Context) error {
		failed, err := stm.Query(ctx, func(tx *stm.Tx) error {
			tx.Check(failure.Get(tx) != nil)
			reported.Set(tx, true)
			return failure.Get(tx)
		})
		return cmp.Or(failed, err)
	})
	return s.Daemon(ctx, name, func(ctx context.Context, ready func()) error {
		err := registry.Run(ctx, func(inner context.Context, own *registry.Scope) error {
			start(own)
			ready()
			awaitEnd(inner)
			if ctx.Err() == nil {
				cause := context.Cause(inner)
				if aborted, ok := cause.(*registry.AbortedError); ok {
					cause = aborted.Failure
				}
				failure.Store(ctx, cause)
			}
			awaitEnd(ctx)
			return nil
		})
		if reported.Load(ctx) && errors.Is(failure.Load(ctx), err) {
			return nil
		}
		return err
	})
}

func awaitEnd(ctx context.Context) {
	_ = stm.Do(ctx, func(*stm.Tx) error { return stm.ErrRetry })
}
