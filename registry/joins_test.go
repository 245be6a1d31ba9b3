package registry_test

import (
	"context"
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/explore"
	"github.com/synodkit/synod/stm"
)

// serveInTurn starts n tasks. After each it waits for an unrelated task, so that the earlier ones can end
// without being ordered before the caller's next step.
func serveInTurn(ctx context.Context, s *registry.Scope, n int, serve func(ctx context.Context, i int) error) error {
	for i := range n {
		s.Go("request", func(ctx context.Context) error { return serve(ctx, i) })
		if err := registry.Run(ctx, func(_ context.Context, inner *registry.Scope) error {
			inner.Go("unrelated", func(context.Context) error { return nil })
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

func TestSimulatedScopeReleasesEndedTasks(t *testing.T) {
	const tasks, bytesPerTask = 10_000, 100 // its join takes about 50, and a task that is kept about 800
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	var grown int
	r := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			before := heap()
			err := serveInTurn(ctx, s, tasks, func(context.Context, int) error { return nil })
			grown = heap() - before
			return err
		})
	})
	require.NoError(t, r.Err)
	require.Less(t, grown, tasks*bytesPerTask)
}

// The reads after the scope must not look like races with the writes of tasks that ended long before.
func TestExplorationOrdersEndedTasksBeforeTheEndOfTheirScope(t *testing.T) {
	const tasks = 150
	res, err := explore.All(func(ctx context.Context) error {
		served := make([]*stm.Var[bool], tasks)
		for i := range served {
			served[i] = stm.NewVar(false)
		}
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			return serveInTurn(ctx, s, tasks, func(ctx context.Context, i int) error {
				return stm.Do(ctx, func(tx *stm.Tx) error { served[i].Set(tx, true); return nil })
			})
		})
		for i, v := range served {
			if !v.Load(ctx) {
				return fmt.Errorf("request %d was not served", i)
			}
		}
		return err
	}, explore.Config{RunsMax: 10})
	require.NoError(t, err)
	require.Nil(t, res.Failed)
	require.True(t, res.Complete)
	require.Zero(t, res.Races)
}
