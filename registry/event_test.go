package registry_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/trace"
)

func eventLines(events []registry.Event) (lines []string) {
	for _, e := range events {
		lines = append(lines, fmt.Sprintf("%s %s %s: %v", e.What, e.Scope, e.Name, e.Err))
	}
	return lines
}

func TestEventsCarryTheirErrors(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		var events trace.Recorder[registry.Event]
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			require.NoError(t, holdUntilClosed(s, doNothing, deafFor(0, errOther)))
			registry.Supervise(s, "dialer", registry.Restart{BackoffMin: time.Hour}, deafFor(0, errOther))
			s.Go("task", deafFor(time.Second, errBoom))
			return never(ctx)
		}, registry.WithTracer(events.Tracer()), registry.WithName("root"))
		require.EqualError(t, err, "task: boom\nreleasing resource: other")
		require.Subset(t, eventLines(events.Events()), []string{
			"restarted root dialer: other",
			"failed root task: task: boom",
			"ended root task: task: boom",
			"released root resource: other",
			"failed root resource: releasing resource: other",
		})
	})
}

func TestTracerOfANestedScopeReplacesThatOfItsParent(t *testing.T) {
	var outer trace.Recorder[registry.Event]
	var paths []string
	inner := func(ctx context.Context, _ registry.Event) { paths = append(paths, registry.Path(ctx)) }
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, _ *registry.Scope) error {
		idle := func(context.Context, *registry.Scope) error { return nil }
		return registry.Run(ctx, idle, registry.WithTracer(inner), registry.WithName("inner"))
	}, registry.WithTracer(outer.Tracer()), registry.WithName("outer")))
	require.Equal(t, []string{"outer/inner", "outer/inner"}, paths, "a tracer gets the context of the scope")
	require.Equal(t, []string{"opened outer : <nil>", "ended outer : <nil>"}, eventLines(outer.Events()))
}

func TestStoppedScopeTellsOnlyItsTracerOfARefusal(t *testing.T) {
	var events trace.Recorder[registry.Event]
	require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		defer s.Go("late", doNothing)
		return holdUntilClosed(s, func(context.Context) error {
			s.Stop()
			return nil
		}, doNothing)
	}, registry.WithGrace(time.Hour), registry.WithTracer(events.Tracer()), registry.WithName("root")))
	require.Equal(t, []string{
		"opened root : <nil>", "released root resource: <nil>", "refused root late: <nil>", "ended root : <nil>",
	}, eventLines(events.Events()))
}
