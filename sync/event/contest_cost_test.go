package event_test

import (
	"context"
	"errors"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sync/event"
)

func TestAllocationsOfAll(t *testing.T) {
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector allocates")
	}
	one := func(context.Context) (int, error) { return 1, nil }
	var allocations float64
	err := registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) (err error) {
		allocations = testing.AllocsPerRun(200, func() { _, err = event.All(ctx, s.Go, one, one, one, one) })
		return err
	})
	require.NoError(t, err)
	t.Log(allocations, "allocations")
	require.LessOrEqual(t, allocations, 56.0)
}

func TestResultsMayBeNilInterfaces(t *testing.T) {
	none := func(context.Context) (error, error) { return nil, nil }
	var all, first []error
	var winner error
	err := registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		var errs [3]error
		all, errs[0] = event.All(ctx, s.Go, none, none)
		first, errs[1] = event.FirstN(ctx, s.Go, 1, none)
		winner, errs[2] = event.Race(ctx, s.Go, none)
		return errors.Join(errs[:]...)
	})
	require.NoError(t, err)
	require.Equal(t, []error{nil, nil}, all)
	require.Equal(t, []error{nil}, first)
	require.NoError(t, winner)
}

// A caller that shares its end with the scope takes a shorter path than any other.
func TestTaskHasCallersValuesAndOwnersEnd(t *testing.T) {
	type key struct{}
	stop := errors.New("stop")
	for name, derive := range map[string]func(context.Context) context.Context{
		"same end":  func(ctx context.Context) context.Context { return ctx },
		"other end": context.WithoutCancel,
	} {
		t.Run(name, func(t *testing.T) {
			var value any
			var cause error
			outer, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			_ = registry.Run(outer, func(ctx context.Context, s *registry.Scope) error {
				_, err := event.All(context.WithValue(derive(ctx), key{}, "caller's"), s.Go, func(ctx context.Context) (int, error) {
					cancel(stop)
					<-ctx.Done()
					value, cause = ctx.Value(key{}), context.Cause(ctx)
					return 0, nil
				})
				return err
			})
			require.Equal(t, "caller's", value)
			require.ErrorIs(t, cause, stop)
		})
	}
}
