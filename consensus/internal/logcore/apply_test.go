package logcore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestBusyLeaderGroupsRequests(t *testing.T) {
	const requests, interval = 200, 100 * time.Microsecond
	var waits []time.Duration
	groups := map[time.Time]int{}
	submitAll := func(ctx context.Context, s *registry.Scope) error {
		a := &applier{Core: New(Config{}), pending: map[uint64]*Request{}} // without rules, all stay in flight
		a.groups.noteCommit(time.Millisecond)
		a.groups.noteCommit(time.Second)
		running, stop := env.WithCancel(ctx)
		defer stop()
		s.Go("applier", func(context.Context) error {
			_ = a.run(running) // it ends with its context
			return nil
		})
		clock := env.ClockOf(ctx)
		for range requests {
			submitted := clock.Now()
			_, err := a.Submit(ctx, nil, 1, func(uint64) any {
				waits = append(waits, clock.Now().Sub(submitted))
				groups[clock.Now()]++
				return nil
			})
			if err != nil {
				return err
			}
			if err := env.Sleep(ctx, interval); err != nil {
				return err
			}
		}
		return env.Sleep(ctx, 2*groupWaitMax)
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, submitAll) }).Err)

	require.Len(t, waits, requests)
	require.Equal(t, make([]time.Duration, groupFrom), waits[:groupFrom], "a light load never waits")
	require.Equal(t, (groupFrom-1)*interval, waits[groupFrom], "a group that is large enough goes at once")
	require.Len(t, groups, groupFrom+5)
	for _, wait := range waits {
		require.LessOrEqual(t, wait, groupWaitMax)
	}
}

// groupingApp commits after every third entry, and notes which index the Core has shown before each.
type groupingApp struct {
	core  *Core
	open  bool
	shown []uint64
}

func (g *groupingApp) Apply(ctx context.Context, index uint64, _ replog.Entry) (any, error) {
	g.shown = append(g.shown, g.core.Applied.Load(ctx))
	g.open = index%3 != 0
	return nil, nil
}

func (*groupingApp) Applied(context.Context, uint64) error { return nil }
func (*groupingApp) Handle(context.Context, any) error     { return nil }
func (g *groupingApp) Uncommitted() bool                   { return g.open }

func (g *groupingApp) CommitGroup(context.Context) error {
	g.open = false
	return nil
}

func TestCommittedGroupDoesNotWaitForTheBacklog(t *testing.T) {
	app := new(groupingApp)
	app.core = New(Config{Commits: app})
	a := &applier{Core: app.core, app: app}
	require.NoError(t, a.apply(t.Context(), replog.Committed{First: 1, Entries: make([]replog.Entry, 4)}))
	require.NoError(t, a.apply(t.Context(), replog.Committed{First: 5, Entries: make([]replog.Entry, 4)}))
	require.Equal(t, []uint64{0, 0, 0, 3, 3, 3, 6, 6}, app.shown)
}
