package registry_test

import (
	"cmp"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

// failAfter supervises a daemon whose nth run fails after runs[n], the last one with errOther.
// It returns the waits before the restarts, and the result of Run.
func failAfter(ctx context.Context, rule registry.Restart, runs ...time.Duration) (waits []time.Duration, err error) {
	var failed time.Time
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		registry.Supervise(s, "daemon", rule, func(ctx context.Context) error {
			if !failed.IsZero() {
				waits = append(waits, env.Since(ctx, failed))
			}
			if len(waits) == len(runs) {
				return nil
			}
			err := env.Sleep(ctx, runs[len(waits)])
			failed = env.Now(ctx)
			if len(waits) == len(runs)-1 {
				return errOther
			}
			return cmp.Or(err, errBoom)
		})
		return env.Sleep(ctx, 24*time.Hour)
	})
	return waits, err
}

func TestRestartsCountWhileTheyAreInTheWindow(t *testing.T) {
	const s = time.Second
	permanent := func(err error) bool { return errors.Is(err, errOther) }
	for name, c := range map[string]struct {
		rule registry.Restart
		runs []time.Duration
		want string // the failure of Run
	}{
		"the oldest leaves alone": {registry.Restart{Max: 3, BackoffMin: 1}, []time.Duration{0, 50 * s, 5 * s, 6 * s, s},
			`daemon: registry: "daemon" failed after 3 restarts: other`},
		"within the default minute": {registry.Restart{Max: 1}, []time.Duration{0, 59 * s},
			`daemon: registry: "daemon" failed after 1 restarts: other`},
		"after the default minute": {registry.Restart{Max: 1}, []time.Duration{0, 60 * s}, ""},
		"a permanent failure": {registry.Restart{Permanent: permanent}, []time.Duration{0, 0, 0},
			`daemon: registry: "daemon" failed after 2 restarts: other`},
		"a permanent failure later on": {registry.Restart{Permanent: permanent}, []time.Duration{0, 0, 50 * s, 20 * s},
			`daemon: registry: "daemon" failed after 1 restarts: other`},
	} {
		simulated(t, func(ctx context.Context, t require.TestingT) {
			_, err := failAfter(ctx, c.rule, c.runs...)
			if c.want == "" {
				require.NoError(t, err, name)
			} else {
				require.EqualError(t, err, c.want, name)
			}
		})
	}
}

func TestLongOutageIsRetriedWithJitterUpToTheLongestWait(t *testing.T) {
	for longest, rule := range map[time.Duration]registry.Restart{
		10 * time.Second: {Max: 60},
		3 * time.Second:  {Max: 60, BackoffMin: time.Second, BackoffMax: 3 * time.Second},
		time.Minute:      {Max: 60, BackoffMin: time.Minute},
	} {
		simulated(t, func(ctx context.Context, t require.TestingT) {
			waits, err := failAfter(ctx, rule, make([]time.Duration, 60)...)
			require.NoError(t, err)
			least, most := longest, time.Duration(0)
			for _, wait := range waits[10:] {
				least, most = min(least, wait), max(most, wait)
			}
			require.True(t, longest/2 <= least && least < longest*6/10, "%v of %v", least, longest)
			require.True(t, longest*9/10 < most && most <= longest, "%v of %v", most, longest)
		})
	}
}

func TestSupervisedDaemonThatFailsWhileItStopsFailsTheScope(t *testing.T) {
	bothWorlds(t, func(ctx context.Context, t require.TestingT) {
		require.EqualError(t, registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			registry.Supervise(s, "writer", registry.Restart{}, failsWhenCancelled)
			return nil
		}), "writer: other")
	})
}

func TestPanicInAScopeOfTheDaemonIsAnOrdinaryFailure(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			registry.Supervise(s, "daemon", registry.Restart{}, func(ctx context.Context) error {
				return nested(ctx, 1, unwrapped, func(context.Context) error { panic("bug") })
			})
			return never(ctx)
		})
		require.ErrorContains(t, err, "failed after 5 restarts")
	})
}

func failsWhenCancelled(ctx context.Context) error {
	_ = never(ctx)
	return errOther
}
