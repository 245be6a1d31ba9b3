package registry_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func ExampleScope_Stop() {
	err := registry.Run(context.Background(), func(_ context.Context, s *registry.Scope) error {
		s.Go("slow mirror", func(ctx context.Context) error { return env.Sleep(ctx, time.Hour) })
		s.Go("fast mirror", func(context.Context) error {
			fmt.Println("found")
			s.Stop()
			return nil
		})
		return nil
	})
	fmt.Println(err)
	// Output:
	// found
	// <nil>
}

func TestStopHidesOnlyItsOwnCancellation(t *testing.T) {
	bothWorlds(t, func(ctx context.Context, t require.TestingT) {
		var kept *registry.Scope
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			kept = s
			s.Go("nested", func(ctx context.Context) error {
				return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					s.Go("inner", never)
					return never(ctx)
				})
			})
			s.Stop()
			require.ErrorIs(t, context.Cause(ctx), registry.ErrStopped)
			s.Go("too late", func(context.Context) error { return errBoom })
			return never(ctx)
		}))
		kept.Stop()

		require.ErrorIs(t, registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			s.Stop()
			return errBoom
		}), errBoom)

		ctx, cancel := env.WithCancel(ctx)
		cancel()
		require.ErrorIs(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			return never(ctx)
		}), context.Canceled)
	})
}

// draining returns a daemon that takes some time to end, and then records its name.
func draining(name string, takes time.Duration, ended *[]string) func(context.Context, func()) error {
	return func(ctx context.Context, ready func()) error {
		ready()
		_ = never(ctx)
		_ = env.Sleep(env.WithoutCancel(ctx), takes)
		*ended = append(*ended, name)
		return ctx.Err()
	}
}

func TestOrderedStopEndsDaemonsYoungestFirst(t *testing.T) {
	for how, want := range map[string]error{"signal": nil, "stop": nil, "failure": errBoom} {
		bothWorlds(t, func(ctx context.Context, t require.TestingT) {
			ctx, signal := env.WithCancel(ctx)
			defer signal()
			var ended []string
			err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				registry.Supervise(s, "database", registry.Restart{}, func(ctx context.Context) error {
					return draining("database", 0, &ended)(ctx, func() {})
				})
				require.NoError(t, s.Daemon(ctx, "writer", draining("writer", time.Millisecond, &ended)))
				s.Go("request", func(ctx context.Context) error {
					_ = draining("request", 5*time.Millisecond, &ended)(ctx, func() {})
					return nil
				})
				switch how {
				case "signal":
					signal()
				case "stop":
					s.Stop()
				}
				return want
			}, registry.WithOrderedStop(time.Hour))
			require.Equal(t, want, err, how)
			require.Equal(t, []string{"request", "writer", "database"}, ended, how)
		})
	}
}

// The daemon's own context has not ended yet when it returns the error of the task.
func TestOrderedDaemonMayRepeatTheErrorOfATask(t *testing.T) {
	for _, failure := range []error{nil, errBoom} {
		bothWorlds(t, func(ctx context.Context, t require.TestingT) {
			err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				started := stm.NewVar(false)
				task := registry.Fork(s, "task", func(ctx context.Context) (int, error) {
					err := stm.Do(ctx, func(tx *stm.Tx) error {
						tx.Check(started.Get(tx) && failure != nil)
						return failure
					})
					return 0, err
				})
				repeated := stm.NewVar(false)
				require.NoError(t, s.Daemon(ctx, "daemon", func(ctx context.Context, ready func()) error {
					ready()
					_, err := task.Wait(ctx)
					repeated.Store(ctx, true)
					return err
				}))
				s.Go("younger", func(ctx context.Context) error {
					return stm.Await(env.WithoutCancel(ctx), repeated.Get)
				})
				started.Store(ctx, true)
				if failure == nil {
					s.Stop()
				}
				return nil
			}, registry.WithOrderedStop(time.Hour))
			if failure == nil {
				require.NoError(t, err)
			} else {
				require.EqualError(t, err, "task: "+failure.Error())
			}
		})
	}
}

func TestOrderedStopCancelsTheRestAtItsTimeout(t *testing.T) {
	const timeout = 10 * time.Second
	for _, c := range []struct{ takes, grace, returns time.Duration }{
		{time.Hour, 0, timeout + time.Second},
		{time.Hour, time.Minute, timeout + time.Minute},
		{2 * timeout, time.Minute, 2 * timeout},
	} {
		var ended []string
		var err error
		var took time.Duration
		report := sim.Run(1, func(ctx context.Context) error {
			return registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
				began := env.Now(ctx)
				err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					if err := s.Daemon(ctx, "writer", draining("writer", 0, &ended)); err != nil {
						return err
					}
					return s.Daemon(ctx, "server", draining("server", c.takes, &ended))
				}, registry.WithOrderedStop(timeout), registry.WithGrace(c.grace))
				took = env.Since(ctx, began)
				return nil
			})
		})
		require.NoError(t, report.Err)
		require.ErrorAs(t, err, new(*registry.StuckError))
		require.ErrorContains(t, err, "server")
		require.Equal(t, c.returns, took)
		require.Equal(t, []string{"writer", "server"}, ended)
	}
}

func TestOrderedDaemonHasNoDeadlineButAForkedTaskHas(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		ctx, cancel := env.WithTimeout(ctx, time.Second)
		defer cancel()
		limited := true
		require.ErrorIs(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			registry.Supervise(s, "daemon", registry.Restart{}, func(ctx context.Context) error {
				_, limited = ctx.Deadline()
				return nil
			})
			registry.Fork(s, "fork", func(ctx context.Context) (int, error) { return 0, never(ctx) })
			return nil
		}, registry.WithOrderedStop(time.Hour)), context.DeadlineExceeded)
		require.False(t, limited)
	})
}
