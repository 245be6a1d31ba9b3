package registry_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

type scopeBody = func(ctx context.Context, s *registry.Scope) error

func doNothing(context.Context) error { return nil }

func startAfterCancellation(ctx context.Context, s *registry.Scope) error {
	_ = never(ctx)
	s.Go("late", doNothing)
	return nil
}

func holdUntilClosed(s *registry.Scope, open, release func(context.Context) error) error {
	_, err := registry.Acquire(s, "resource",
		func(ctx context.Context) (int, error) { return 0, open(ctx) },
		func(ctx context.Context, _ int) error { return release(ctx) })
	return err
}

// Each of these bodies adds an error that matches context.Canceled to a scope that is cancelled after cancel.
var reactionsToCancellation = map[string]func(ctx context.Context, s *registry.Scope, cancel func()) error{
	"a task is refused": func(ctx context.Context, s *registry.Scope, cancel func()) error {
		cancel()
		return startAfterCancellation(ctx, s)
	},
	"the body joins another error": func(ctx context.Context, _ *registry.Scope, cancel func()) error {
		cancel()
		return errors.Join(never(ctx), errOther)
	},
	"a task panics with the cancellation": func(_ context.Context, s *registry.Scope, cancel func()) error {
		s.Go("must", func(ctx context.Context) error { panic(never(ctx)) })
		cancel()
		return nil
	},
	"a release returns the cancellation": func(ctx context.Context, s *registry.Scope, cancel func()) error {
		defer cancel()
		return holdUntilClosed(s, doNothing, func(context.Context) error { return ctx.Err() })
	},
}

func TestReactionToAFailureDoesNotHideIt(t *testing.T) {
	failures := map[string]func(context.Context) error{
		"error": func(context.Context) error { return errBoom },
		"panic": func(context.Context) error { panic(errBoom) },
	}
	for reaction, react := range reactionsToCancellation {
		for kind, fail := range failures {
			t.Run(reaction+"/"+kind, func(t *testing.T) {
				bothWorlds(t, func(ctx context.Context, t require.TestingT) {
					err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
						return react(ctx, s, func() { s.Go("first", fail) })
					})
					require.ErrorIs(t, err, errBoom)
					require.NotErrorIs(t, err, context.Canceled)
					require.Len(t, err.(interface{ Unwrap() []error }).Unwrap(), 2)
				})
			})
		}
	}
}

func TestReactionToASignalIsACleanStopUnlessATaskFails(t *testing.T) {
	for reaction, react := range reactionsToCancellation {
		t.Run(reaction, func(t *testing.T) {
			bothWorlds(t, func(ctx context.Context, t require.TestingT) {
				for _, result := range []error{nil, errors.Join(context.Canceled, errOther), errBoom} {
					signal, cancel := env.WithCancelCause(ctx)
					err := registry.Run(signal, func(ctx context.Context, s *registry.Scope) error {
						s.Go("flush", func(ctx context.Context) error {
							_ = never(ctx)
							return result
						})
						return react(ctx, s, func() { cancel(nil) })
					})
					require.Equal(t, result != errBoom, errors.Is(err, context.Canceled), "%v", err)
				}
			})
		})
	}
}

func TestRefusalBesideAFailureKeepsItsTypeAndDeadline(t *testing.T) {
	for _, cause := range []error{nil, errOther, fmt.Errorf("shutdown: %w", context.Canceled)} {
		expired, cancel := context.WithTimeoutCause(t.Context(), 0, cause)
		err := registry.Run(expired, func(ctx context.Context, s *registry.Scope) error {
			return errors.Join(startAfterCancellation(ctx, s), errBoom)
		})
		cancel()
		require.ErrorIs(t, err, context.DeadlineExceeded, "%v", cause)
		require.NotErrorIs(t, err, context.Canceled, "%v", cause)
		require.IsType(t, new(registry.ClosedError), err.(interface{ Unwrap() []error }).Unwrap()[0])
	}
}

// A nested scope hands on a failure of the scope above, beside an error that no longer matches the cancellation.
func TestMaskedCancellationIsStillAnEcho(t *testing.T) {
	for _, reaction := range []string{"a task is refused", "a release returns the cancellation"} {
		err := registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			shielded := context.WithoutCancel(ctx)
			_, failure := registry.Fork(s, "store", func(context.Context) (int, error) { return 0, errBoom }).Wait(shielded)
			nested, cancel := context.WithCancel(shielded)
			defer cancel()
			return registry.Run(nested, func(ctx context.Context, s *registry.Scope) error {
				return errors.Join(reactionsToCancellation[reaction](ctx, s, cancel), failure)
			})
		})
		require.Equal(t, 1, strings.Count(err.Error(), errBoom.Error()), "%s: %v", reaction, err)
	}
}

func TestPanicWithTheCancellationOfAnotherContextIsNoCleanStop(t *testing.T) {
	err := registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		s.Go("must", func(context.Context) error { panic(context.Canceled) })
		return nil
	})
	require.NotErrorIs(t, err, context.Canceled)
	require.Equal(t, context.Canceled, err.(*registry.PanicError).Value)
}

func TestFailedReleaseOfARefusedResourceIsNoCleanStop(t *testing.T) {
	for _, result := range []error{nil, errBoom} {
		signal, cancel := context.WithCancel(t.Context())
		err := registry.Run(signal, func(_ context.Context, s *registry.Scope) error {
			open := func(context.Context) error {
				cancel()
				return nil
			}
			return holdUntilClosed(s, open, func(context.Context) error { return result })
		})
		require.ErrorAs(t, err, new(*registry.ClosedError))
		require.Equal(t, result == nil, errors.Is(err, context.Canceled), "%v", err)
	}
}

func TestSlowNestedScopeHidesNoFailure(t *testing.T) {
	const lateRefusal = "the parent gets only a late refusal"
	slowTask := func(s *registry.Scope) {
		s.Go("slow", func(ctx context.Context) error {
			_ = env.Sleep(env.WithoutCancel(ctx), time.Hour)
			s.Go("late", doNothing)
			return nil
		})
	}
	for name, body := range map[string]scopeBody{
		"the StuckError comes with the cancellation": func(ctx context.Context, outer *registry.Scope) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				slowTask(s)
				outer.Go("first", func(context.Context) error { return errBoom })
				return never(ctx)
			}, registry.WithGrace(time.Second))
		},
		lateRefusal: func(ctx context.Context, _ *registry.Scope) error {
			_ = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				slowTask(s)
				return errBoom
			}, registry.WithGrace(time.Second))
			return never(ctx)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			err := registry.Run(t.Context(), body)
			require.NotErrorIs(t, err, context.Canceled, name)
			if name == lateRefusal { // the inner Run has returned the failure, so here it is only the refusal's cause
				var aborted *registry.AbortedError
				require.ErrorAs(t, err, &aborted)
				err = aborted.Failure
			}
			require.ErrorIs(t, err, errBoom, name)
		})
	}
}
