package registry_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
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
