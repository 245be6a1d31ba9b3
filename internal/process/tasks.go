package process

import (
	"context"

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
	s.Go(name, awaitEnd) // Run waits for tasks, but not for daemons
	return s.Daemon(ctx, name, func(ctx context.Context, ready func()) error {
		return registry.Run(ctx, func(inner context.Context, own *registry.Scope) error {
			start(own)
			ready()
			_ = awaitEnd(inner)
			if ctx.Err() == nil { // a task has failed, and the timeout of s must run even if another one hangs
				s.Stop()
			}
			return nil
		})
	})
}

func awaitEnd(ctx context.Context) error {
	return stm.Do(ctx, func(*stm.Tx) error { return stm.ErrRetry })
}
