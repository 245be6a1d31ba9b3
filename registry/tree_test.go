package registry_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

func TestTreeAsText(t *testing.T) {
	tree := registry.Tree{Kind: "scope", State: "cancelled", Deadlock: true, Age: 1234567 * time.Microsecond, Site: "a.go:1",
		Causes: []string{"first\nline\n", "second"},
		Below:  []registry.Tree{{Kind: "task", Name: "t", State: "waiting", Waits: []string{"a", "b"}, Site: "b.go:2", Causes: []string{"third"}}},
	}
	var text strings.Builder
	n, err := tree.WriteTo(&text)
	require.NoError(t, err)
	require.EqualValues(t, text.Len(), n)
	require.Equal(t, `scope -  cancelled, in deadlock  1.235s  a.go:1
  cause: first
       | line
  cause: second
  task t  waits for a, b  0s  b.go:2
    cause: third
`, text.String())
	_, closed := io.Pipe()
	require.NoError(t, closed.Close())
	n, err = tree.WriteTo(closed)
	require.ErrorIs(t, err, io.ErrClosedPipe)
	require.Zero(t, n)
}

func TestDumpNamesEachWaitOnce(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		var tree registry.Tree
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			a, b := stm.NewVar(false), stm.NewVar(false)
			task := registry.Fork(s, "fork", func(ctx context.Context) (int, error) {
				return 0, stm.Await(ctx, func(tx *stm.Tx) bool { return a.Get(tx) || b.Get(tx) })
			})
			wait := func(ctx context.Context, _ func()) error {
				_, err := task.Wait(ctx)
				return err
			}
			s.Go("observer", func(ctx context.Context) error {
				defer s.Stop()
				err := env.Sleep(ctx, time.Second)
				tree = registry.Dump(s)
				return err
			})
			return s.Daemon(ctx, "daemon", wait)
		}))
		require.Equal(t, []string{"daemon.ready"}, tree.Waits)
		require.Equal(t, []string{"(unlabelled)"}, tree.Below[0].Waits)
		require.Equal(t, []string{"fork.result"}, tree.Below[2].Waits)
	})
}

func TestDumpShowsNamesAndPlacesOldestFirst(t *testing.T) {
	work, place := func(ctx context.Context) error { return env.Sleep(ctx, time.Hour) }, thisLine()
	nestLater := func(ctx context.Context) error {
		return errors.Join(env.Sleep(ctx, time.Second), nested(ctx, 1, unwrapped, work))
	}
	compute, forkPlace := func(ctx context.Context) (int, error) { return 0, nestLater(ctx) }, thisLine()
	simulated(t, func(ctx context.Context, t require.TestingT) {
		var below []registry.Tree
		require.NoError(t, registry.Run(ctx, func(host context.Context, outer *registry.Scope) error {
			registry.Supervise(outer, "supervised", registry.Restart{}, work)
			outer.Go("task", work)
			registry.Fork(outer, "fork", compute)
			return registry.Run(host, func(_ context.Context, s *registry.Scope) error {
				h, err := acquire(s, "moved")
				require.NoError(t, errors.Join(err, h.Move(outer)))
				return registry.Run(host, func(ctx context.Context, _ *registry.Scope) error {
					err := env.Sleep(ctx, time.Minute)
					below = registry.Dump(outer).Below
					return err
				}, registry.WithName("younger"))
			}, registry.WithName("older"))
		}))
		var names []string
		for _, b := range below {
			names = append(names, b.Name)
		}
		require.Equal(t, []string{"supervised", "task", "fork", "moved", "older", "younger"}, names)
		require.Regexp(t, place, below[0].Site)
		require.Regexp(t, place, below[1].Site)
		require.Regexp(t, forkPlace, below[2].Site)
		require.Len(t, below[2].Below, 1, "the youngest scope stands below the task that opened it")
	})
}

func TestDumpShowsAFailureOnceAndChangesNothing(t *testing.T) {
	var kept *registry.Scope
	require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		kept = s
		return nil
	}))
	require.Empty(t, registry.Dump(kept).Causes, "a normal end has no cause")

	err := registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		s.Go("failing", deafFor(0, errBoom))
		<-ctx.Done()
		require.Equal(t, []string{"failing: boom"}, registry.Dump(s).Causes)
		s.Go("late", doNothing)
		registry.Dump(s)
		s.Go("later", doNothing)
		return nil
	})
	require.ErrorContains(t, err, `"late" was not started, nor 1 more`)
}

// A neighbour runs beside the scope "suspect", whose body waits for a Var, directly or in a scope of its own.
func TestVerdictOfDeadlockBesideOtherTasks(t *testing.T) {
	type neighbour = func(ctx, host context.Context, v *stm.Var[bool]) error
	for name, c := range map[string]struct {
		owned, nested, want bool
		neighbour           neighbour
	}{
		"it waits for a Var of nobody": {true, false, true, func(ctx, _ context.Context, _ *stm.Var[bool]) error {
			return registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error { return never(ctx) })
		}},
		"it owns the Var": {false, false, false, func(ctx, _ context.Context, v *stm.Var[bool]) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { return until(ctx, registry.Owned(s, v)) })
		}},
		"it waits under the same context": {true, false, false, func(_, host context.Context, v *stm.Var[bool]) error {
			return until(host, v)
		}},
		"it opens a scope under the same context": {true, true, false, func(_, host context.Context, v *stm.Var[bool]) error {
			return registry.Run(host, func(ctx context.Context, _ *registry.Scope) error { return until(ctx, v) })
		}},
	} {
		simulated(t, func(ctx context.Context, t require.TestingT) {
			var host context.Context
			v := stm.NewVar(false)
			wait := func(ctx context.Context, _ *registry.Scope) error { return until(ctx, v) }
			body := func(ctx context.Context, s *registry.Scope) error {
				host = ctx
				if c.owned {
					registry.Owned(s, v)
				}
				if c.nested {
					return registry.Run(ctx, wait)
				}
				return wait(ctx, s)
			}
			require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				defer s.Stop()
				s.Go("suspect", func(ctx context.Context) error { return registry.Run(ctx, body, registry.WithName("suspect")) })
				require.NoError(t, env.Sleep(ctx, time.Second))
				s.Go("neighbour", func(ctx context.Context) error { return c.neighbour(ctx, host, v) })
				require.NoError(t, env.Sleep(ctx, time.Second))
				require.Equal(t, c.want, suspect(registry.Dump(s)).Deadlock, name)
				return nil
			}))
		})
	}
}
