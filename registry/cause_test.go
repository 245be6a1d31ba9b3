package registry_test

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Each of these cancels one task of a scope for a reason of its own. The task runs f.
var singleCancellations = map[string]func(ctx context.Context, s *registry.Scope, f func(context.Context) error) error{
	"a daemon is stopped": func(ctx context.Context, s *registry.Scope, f func(context.Context) error) error {
		return s.Daemon(ctx, "daemon", func(ctx context.Context, ready func()) error {
			ready()
			return f(ctx)
		})
	},
	"a daemon is not ready in time": func(ctx context.Context, s *registry.Scope, f func(context.Context) error) error {
		limited, cancel := env.WithTimeout(ctx, time.Nanosecond)
		defer cancel()
		_ = s.Daemon(limited, "daemon", func(ctx context.Context, _ func()) error { return f(ctx) })
		return nil
	},
	"a forked task is cancelled": func(_ context.Context, s *registry.Scope, f func(context.Context) error) error {
		registry.Fork(s, "fork", func(ctx context.Context) (int, error) { return 0, f(ctx) }).Cancel(errors.New("not needed"))
		return nil
	},
}

// The owner of a scope is cancelled while one task of the scope is already stopping.
func TestCauseOfOneTaskStaysInItsScope(t *testing.T) {
	for name, start := range singleCancellations {
		t.Run(name, func(t *testing.T) {
			bothWorlds(t, func(ctx context.Context, t require.TestingT) {
				stopping := stm.NewVar(false)
				require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					owner := registry.Fork(s, "owner", func(ctx context.Context) (int, error) {
						return 0, registry.Run(ctx, func(whole context.Context, s *registry.Scope) error {
							return start(whole, s, func(own context.Context) error {
								err := never(own)
								stm.Commit(own, func(tx *stm.Tx) { stopping.Set(tx, true) })
								_ = never(whole)
								return err
							})
						})
					})
					defer owner.Cancel(errBoom)
					return stm.Await(ctx, stopping.Get)
				}))
			})
		})
	}
}

// The scope's deadline passes while one task is stopping for a reason of its own.
func TestCancellationOfOneTaskHidesNoDeadline(t *testing.T) {
	for name, start := range singleCancellations {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := env.WithTimeout(t.Context(), time.Second)
				defer cancel()
				err := registry.Run(ctx, func(whole context.Context, s *registry.Scope) error {
					s.Go("work", func(ctx context.Context) error {
						_ = never(ctx)
						synctest.Wait() // the other task reports first
						return ctx.Err()
					})
					return start(whole, s, func(own context.Context) error {
						_ = never(own)
						_ = never(whole)
						return own.Err()
					})
				})
				require.ErrorIs(t, err, context.DeadlineExceeded)
			})
		})
	}
}

// A cancellation reaches the daemons of a scope one after another, and the scope may begin to close meanwhile.
func TestDaemonsOfACancelledScopeGetItsCause(t *testing.T) {
	const daemons = 200
	for range 50 {
		ctx, cancel := context.WithCancelCause(t.Context())
		causes := make([]error, daemons)
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for i := range causes {
				require.NoError(t, s.Daemon(ctx, "daemon", func(ctx context.Context, ready func()) error {
					defer func() { causes[i] = context.Cause(ctx) }()
					return serve(ctx, ready)
				}))
			}
			go cancel(errBoom)
			for ctx.Err() == nil {
				runtime.Gosched()
			}
			return nil
		})
		require.ErrorIs(t, err, errBoom)
		for _, cause := range causes {
			require.Equal(t, errBoom, cause)
		}
	}
}

// Neither a task nor a release may act on a cancellation that another task has yet to get.
func TestCancellationReachesAllTasksBeforeAnyReacts(t *testing.T) {
	const branches = 100
	for range 50 {
		var contexts [branches]context.Context
		var missed atomic.Int32
		react := func() {
			for _, ctx := range contexts {
				select {
				case <-ctx.Done():
				default:
					missed.Add(1)
				}
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for i := range contexts {
				require.NoError(t, s.Daemon(ctx, "branch", func(ctx context.Context, ready func()) error {
					derived, stop := context.WithCancel(ctx)
					defer stop()
					return registry.Run(derived, func(ctx context.Context, s *registry.Scope) error {
						contexts[i] = ctx
						_, err := registry.Acquire(s, "resource", func(context.Context) (int, error) { return 0, nil },
							func(context.Context, int) error { react(); return nil })
						ready()
						<-ctx.Done()
						if i%2 == 0 && ctx.Err() != nil {
							react()
						}
						return err
					})
				}))
			}
			cancel()
			return nil
		})
		require.NoError(t, err)
		require.Zero(t, missed.Load())
	}
}

// The scope fails by itself, and its context has children of only one kind.
func TestFailureReachesAllContextsBeforeATaskReacts(t *testing.T) {
	for name, derive := range map[string]func(context.Context, *registry.Scope) <-chan struct{}{
		"derived by the user": func(ctx context.Context, _ *registry.Scope) <-chan struct{} {
			child, cancel := context.WithCancel(ctx)
			t.Cleanup(cancel)
			return child.Done()
		},
		"of a forked task": func(_ context.Context, s *registry.Scope) <-chan struct{} {
			done := make(chan (<-chan struct{}))
			registry.Fork(s, "fork", func(ctx context.Context) (int, error) {
				done <- ctx.Done()
				<-ctx.Done()
				return 0, nil
			})
			return <-done
		},
	} {
		for range 20 {
			missed := 0
			require.ErrorIs(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
				var children []<-chan struct{}
				for range 500 {
					children = append(children, derive(ctx, s))
				}
				s.Go("failing", func(context.Context) error { return errBoom })
				for ctx.Err() == nil {
					runtime.Gosched()
				}
				for _, done := range children {
					select {
					case <-done:
					default:
						missed++
					}
				}
				return nil
			}), errBoom)
			require.Zero(t, missed, name)
		}
	}
}
