package registry_test

import (
	"context"
	"errors"
	"runtime"
	"testing"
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
								_ = stm.Do(own, func(tx *stm.Tx) error { stopping.Set(tx, true); return nil })
								_ = never(whole)
								return err
							})
						})
					})
					defer owner.Cancel(errBoom)
					return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(stopping.Get(tx)); return nil })
				}))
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
