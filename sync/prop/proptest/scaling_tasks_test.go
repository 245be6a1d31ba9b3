package proptest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/event"
	"github.com/synodkit/synod/sync/gate"
)

var errTask = errors.New("the task failed")

func untilCancelled(ctx context.Context) error {
	return stm.Do(ctx, func(*stm.Tx) error { return stm.ErrRetry })
}

// scoped measures whole scopes of n tasks or resources. Run must return want.
func scoped(name string, want error, body func(ctx context.Context, s *registry.Scope, n int) error) workload {
	return workload{name, func(ctx context.Context, r *trial) {
		r.measure(ctx, r.n, func() {
			err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { return body(ctx, s, r.n) })
			if !errors.Is(err, want) {
				panic(fmt.Sprintf("Run returned %v, want %v", err, want))
			}
		})
	}}
}

// eachIn is scoped for a body that calls start n times.
func eachIn(name string, start func(ctx context.Context, s *registry.Scope)) workload {
	return scoped(name, nil, func(ctx context.Context, s *registry.Scope, n int) error {
		for range n {
			start(ctx, s)
		}
		return nil
	})
}

func taskWorkloads() []workload {
	type task = func(context.Context) (int, error)
	succeeds := func(context.Context) (int, error) { return 1, nil }
	fails := func(context.Context) (int, error) { return 0, errTask }
	loses := func(ctx context.Context) (int, error) { return 0, untilCancelled(ctx) }
	return []workload{
		scoped("event.All: n tasks, one task", nil, func(ctx context.Context, s *registry.Scope, n int) error {
			return errOf(event.All(ctx, s.Go, slices.Repeat([]task{succeeds}, n)...))
		}),
		scoped("event.Race: n tasks, one loser", nil, func(ctx context.Context, s *registry.Scope, n int) error {
			started := stm.NewVar(0)
			lastWins := func(ctx context.Context) (int, error) {
				var nth int
				stm.Commit(ctx, func(tx *stm.Tx) { nth = started.Get(tx) + 1; started.Set(tx, nth) })
				if nth == n {
					return 1, nil
				}
				return loses(ctx)
			}
			return errOf(event.Race(ctx, s.Go, slices.Repeat([]task{lastWins}, n)...))
		}),
		scoped("event.FirstN: n failures, one failure", errTask, func(ctx context.Context, s *registry.Scope, n int) error {
			return errOf(event.FirstN(ctx, s.Go, 1, slices.Repeat([]task{fails}, n)...))
		}),
		eachIn("Scope.Go: n tasks, one task", func(_ context.Context, s *registry.Scope) {
			s.Go("task", func(context.Context) error { return nil })
		}),
		scoped("Scope.Go: n failures, one failure", errTask, func(ctx context.Context, s *registry.Scope, n int) error {
			started := gate.NewLatch(n) // so that the tasks block at every n
			for range n {
				s.Go("task", func(ctx context.Context) error {
					stm.Commit(ctx, started.CountDown)
					_ = untilCancelled(ctx)
					return errors.New("clean-up failed")
				})
			}
			check(stm.Do(ctx, started.Wait))
			return errTask
		}),
		eachIn("registry.Fork: n tasks, one task", func(_ context.Context, s *registry.Scope) {
			registry.Fork(s, "task", succeeds)
		}),
		eachIn("Scope.Daemon: n daemons, one start and stop", func(ctx context.Context, s *registry.Scope) {
			check(s.Daemon(ctx, "daemon", func(ctx context.Context, ready func()) error { ready(); return untilCancelled(ctx) }))
		}),
		eachIn("registry.Supervise: n daemons, one start and stop", func(_ context.Context, s *registry.Scope) {
			registry.Supervise(s, "daemon", registry.Restart{}, untilCancelled)
		}),
		eachIn("registry.Acquire: n resources, one open and close", func(_ context.Context, s *registry.Scope) {
			check(errOf(registry.Acquire(s, "resource", succeeds, func(context.Context, int) error { return nil })))
		}),
		idleReceivers("One task context shared by all", func(shared context.Context) (send, recv operation) {
			send, take := fifoPipe(1)(shared)
			return send, func(context.Context) error { return take(shared) }
		}),
		{"registry.Dump: n deadlocked tasks, one task", dumpWorkload},
	}
}

func dumpWorkload(ctx context.Context, r *trial) {
	r.scope.Go("parent", func(ctx context.Context) error {
		_ = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			for range r.n {
				v := registry.Owned(s, stm.NewVar(false))
				s.Go("task", func(ctx context.Context) error {
					return stm.Await(ctx, v.Get)
				})
			}
			return nil
		})
		return nil
	})
	deadlocked := func(t registry.Tree) bool { return t.Deadlock }
	for !slices.ContainsFunc(registry.Dump(r.scope).Below[0].Below, deadlocked) {
		r.settle(ctx)
	}
	r.measure(ctx, r.n, func() { registry.Dump(r.scope) })
}
