package registry_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/registry"
)

func TestDeadlineWithACauseIsReportedOnce(t *testing.T) {
	ctx, cancel := context.WithTimeoutCause(t.Context(), 20*time.Millisecond, errors.New("too slow"))
	defer cancel()
	err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		for range 10 {
			s.Go("sleeper", func(ctx context.Context) error { return env.Sleep(ctx, time.Hour) })
		}
		return nil
	})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NotContains(t, err.Error(), "\n")
}

func TestPanicOfTheTracerAtAStartEndsTheScope(t *testing.T) {
	tracer := registry.WithTracer(func(_ context.Context, e registry.Event) {
		if e.What == "started" {
			panic("tracer")
		}
	})
	require.PanicsWithValue(t, "tracer", func() {
		_ = registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
			s.Go("task", func(ctx context.Context) error { return env.Sleep(ctx, time.Hour) })
			return nil
		}, tracer)
	})
}

// Packages such as sync/event start tasks through a function, and would otherwise wait for them for ever.
func TestStarterOfARefusedTaskIsTold(t *testing.T) {
	require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		s.Stop()
		fork := func(name string, f func(context.Context) error) {
			registry.Fork(s, name, func(ctx context.Context) (int, error) { return 0, f(ctx) })
		}
		for _, start := range []func(string, func(context.Context) error){s.Go, fork} {
			var refusal error
			seam.Spawn(start, "late", doNothing, func(_ context.Context, err error) { refusal = err })
			require.ErrorAs(t, refusal, new(*registry.ClosedError))
		}
		return nil
	}))
}
