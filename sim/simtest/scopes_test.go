package simtest

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// exclusion runs a function while it holds a lock.
type exclusion func(context.Context, func(context.Context) error) error

func TestSelfDeadlockNamesTheWaitingTask(t *testing.T) {
	for name, newLock := range map[string]func() exclusion{
		"lock": func() exclusion { return gate.NewRWLock().With },
		"semaphore": func() exclusion {
			limit := gate.NewSemaphore(1)
			return func(ctx context.Context, f func(context.Context) error) error { return limit.With(ctx, 1, f) }
		},
	} {
		report := Finds(t, func(ctx context.Context) error {
			with := newLock()
			once := func(ctx context.Context) error { return with(ctx, func(context.Context) error { return nil }) }
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				earlier := registry.Fork(s, "earlier", func(ctx context.Context) (int, error) { return 0, once(ctx) })
				_, err := earlier.Wait(ctx)
				s.Go("twice", func(ctx context.Context) error { return with(ctx, once) })
				return err
			})
		})
		first, _, _ := strings.Cut(report, "\n")
		require.Contains(t, first, "(last changed by twice", name)
	}
}

func TestDeadlockOfTwoNamesTheOtherTaskFirst(t *testing.T) {
	report := Finds(t, func(ctx context.Context) error {
		locks := []*gate.RWLock{gate.NewRWLock().Label("left"), gate.NewRWLock().Label("right")}
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for i, name := range []string{"ann", "bob"} {
				s.Go(name, func(ctx context.Context) error {
					return locks[i].With(ctx, func(ctx context.Context) error {
						return locks[1-i].With(ctx, func(context.Context) error { return nil })
					})
				})
			}
			return nil
		})
	})
	first, _, _ := strings.Cut(report, "\n")
	require.Regexp(t, `ann waits for [^;]*\(last changed by bob`, first)
	require.Regexp(t, `bob waits for [^;]*\(last changed by ann`, first)
}

func acquireFile(s *registry.Scope) (*registry.Handle[int], error) {
	open := func(context.Context) (int, error) { return 1, nil }
	return registry.Acquire(s, "file", open, func(context.Context, int) error { return nil })
}

// withFile runs tasks that share a file. Two further tasks give Explore a conflict of their own.
func withFile(start func(*registry.Scope, *registry.Handle[int])) Scenario {
	return func(ctx context.Context) error {
		last := stm.NewVar(0)
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			file, err := acquireFile(s)
			if err != nil {
				return err
			}
			start(s, file)
			for i := range 2 {
				s.Go("counter", func(ctx context.Context) error {
					last.Store(ctx, i)
					return nil
				})
			}
			return nil
		})
	}
}

func reading(file *registry.Handle[int]) func(context.Context) error {
	return func(context.Context) error {
		file.Value()
		return nil
	}
}

func TestExploreSeesARaceWithARelease(t *testing.T) {
	for name, c := range map[string]struct {
		start func(*registry.Scope, *registry.Handle[int])
		want  string
	}{
		"Value and Release": {func(s *registry.Scope, file *registry.Handle[int]) {
			s.Go("reader", reading(file))
			s.Go("closer", file.Release)
		}, "released"},
		"Value and the end of a scope": {func(s *registry.Scope, file *registry.Handle[int]) {
			s.Go("reader", reading(file))
			s.Go("closer", func(ctx context.Context) error {
				return registry.Run(ctx, func(_ context.Context, inner *registry.Scope) error { return file.Move(inner) })
			})
		}, "closing of scope"},
		"Value in an older task of a cancelled scope": {func(s *registry.Scope, _ *registry.Handle[int]) {
			s.Go("owner", func(ctx context.Context) error {
				return registry.Run(ctx, func(_ context.Context, inner *registry.Scope) (err error) {
					var younger *registry.Handle[int]
					inner.Go("reader", func(ctx context.Context) error { return reading(younger)(ctx) })
					younger, err = acquireFile(inner)
					inner.Go("stopper", func(context.Context) error {
						inner.Stop()
						return nil
					})
					return err
				})
			})
		}, "closing of scope"},
		"Value in a task of an outer scope": {func(s *registry.Scope, _ *registry.Handle[int]) {
			s.Go("owner", func(ctx context.Context) error {
				return registry.Run(ctx, func(_ context.Context, inner *registry.Scope) error {
					short, err := acquireFile(inner)
					inner.Go("starter", func(context.Context) error {
						s.Go("reader", reading(short))
						return nil
					})
					return err
				})
			})
		}, "closing of scope"},
		"Move and Release": {func(s *registry.Scope, file *registry.Handle[int]) {
			s.Go("mover", func(context.Context) error { return file.Move(s) })
			s.Go("closer", file.Release)
		}, registry.ErrReleased.Error()},
	} {
		report := caught(t, func(t testing.TB) { Explore(t, withFile(c.start)) })
		require.Contains(t, report, c.want, name)
	}
}

func TestHandlesWithoutARaceCostExploreNoRuns(t *testing.T) {
	type task = func(context.Context) error
	inScope := func(body func(*registry.Scope) error) task {
		return func(ctx context.Context) error {
			return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error { return body(s) })
		}
	}
	for name, wrap := range map[string]func(task) task{
		"a task": func(use task) task { return use },
		"a nested task": func(use task) task {
			return inScope(func(s *registry.Scope) error {
				s.Go("nested", use)
				return nil
			})
		},
	} {
		runs := func(use func(*registry.Handle[int]) task) int {
			return Explore(t, withFile(func(s *registry.Scope, file *registry.Handle[int]) {
				for range 3 {
					s.Go("task", wrap(use(file)))
				}
			})).Runs
		}
		idle := runs(func(*registry.Handle[int]) task { return func(context.Context) error { return nil } })
		require.Equal(t, idle, runs(reading), "%s reads the shared file", name)
		require.Equal(t, idle, runs(func(*registry.Handle[int]) task {
			return inScope(func(s *registry.Scope) error {
				_, err := acquireFile(s)
				return err
			})
		}), "%s has a file of its own", name)
	}
}
