package registry_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
)

func TestDumpShowsEachCauseOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		var healthy, root, nested string
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("fails", func(ctx context.Context) error { <-ctx.Done(); return errors.New("disk full") })
			s.Go("panics", func(ctx context.Context) error { <-ctx.Done(); panic("index\ntask fake") })
			return registry.Run(ctx, func(_ context.Context, inner *registry.Scope) error {
				inner.Go("deeper", func(ctx context.Context) error {
					return registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error { return deafFor(time.Hour, nil)(ctx) })
				})
				healthy = registry.Dump(s).String()
				cancel(errors.New("operator stop"))
				synctest.Wait()
				root, nested = registry.Dump(s).String(), registry.Dump(inner).String()
				return nil
			})
		})
		require.ErrorContains(t, err, "disk full")
		require.NotContains(t, healthy, "cause:")
		for _, want := range []string{"cause: operator stop", "cause: fails: disk full", `panic in "panics": index`, "| task fake", "| goroutine "} {
			require.Equal(t, 1, strings.Count(root, want), "%s in\n%s", want, root)
		}
		require.Contains(t, nested, "cause: operator stop")
	})
}

// errorList cannot be a map key.
type errorList []string

func (l errorList) Error() string { return strings.Join(l, ", ") }

func TestFailuresNeedNotBeComparable(t *testing.T) {
	err := registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		s.Go("late", func(ctx context.Context) error { <-ctx.Done(); return errorList{"second"} })
		return errorList{"first"}
	})
	require.EqualError(t, err, "first\nlate: second")
}
