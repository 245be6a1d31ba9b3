package cache

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simtest"
)

// served simulates a script beside a cache whose Serve runs.
func served(cfg Config[int], script func(context.Context, *Cache[int, int]) error) error {
	cfg.Capacity = 10
	cfg.TTL = time.Hour
	return sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			c := New[int](cfg)
			if err := s.Daemon(ctx, "cache", c.Serve); err != nil {
				return err
			}
			return script(ctx, c)
		})
	}).Err
}

func getWithinTwoSeconds(ctx context.Context, c *Cache[int, int], key int, load func(context.Context) (int, error)) error {
	ctx, cancel := env.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, err := c.Get(ctx, key, load)
	return err
}

func TestServedLoadOutlivesItsCallers(t *testing.T) {
	var loads, answered int
	load := func(ctx context.Context) (int, error) {
		loads++
		return 1, env.Sleep(ctx, 3*time.Second)
	}
	require.NoError(t, served(Config[int]{}, func(ctx context.Context, c *Cache[int, int]) error {
		return each(ctx, 600, func(ctx context.Context, i int) error {
			err := env.Sleep(ctx, time.Duration(i)*100*time.Millisecond)
			if getWithinTwoSeconds(ctx, c, 0, load) == nil {
				answered++
			}
			return err
		})
	}))
	require.Equal(t, 1, loads)
	require.GreaterOrEqual(t, answered, 589)
}

func TestServedLoadsAreBounded(t *testing.T) {
	running := 0
	hang := func(ctx context.Context) (int, error) {
		running++
		defer func() { running-- }()
		return 0, env.Sleep(ctx, time.Hour)
	}
	require.NoError(t, served(Config[int]{LoadsMax: 3}, func(ctx context.Context, c *Cache[int, int]) error {
		for range 2 {
			for key := range 10 {
				assert.Error(t, getWithinTwoSeconds(ctx, c, key, hang))
			}
			assert.Equal(t, 3, running)
			_, err := c.Get(ctx, 2, hang)
			assert.ErrorIs(t, err, context.DeadlineExceeded)
			assert.Zero(t, running)
		}
		return nil
	}))
}

func TestPanicOfALoadEndsServe(t *testing.T) {
	err := served(Config[int]{}, func(ctx context.Context, c *Cache[int, int]) error {
		return getWithinTwoSeconds(ctx, c, 0, func(ctx context.Context) (int, error) {
			_ = env.Sleep(ctx, time.Hour)
			panic("bad row")
		})
	})
	require.ErrorContains(t, err, "bad row")
}

func TestCallersTakeOverWhenServeEnds(t *testing.T) {
	program := func(ctx context.Context) error {
		c := New[int](Config[int]{Capacity: 10, TTL: time.Hour})
		return registry.Run(ctx, func(ctx context.Context, callers *registry.Scope) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				err := s.Daemon(ctx, "cache", c.Serve)
				for i := range 6 {
					callers.Go("caller", func(ctx context.Context) error {
						_, err := c.Get(ctx, i/2, func(ctx context.Context) (int, error) { return 1, env.Sleep(ctx, time.Millisecond) })
						return err
					})
				}
				for range 2 { // a refusal leaves the first Serve running
					assert.ErrorIs(t, c.Serve(ctx, nil), errServing)
				}
				return err
			})
		})
	}
	require.NoError(t, program(t.Context()))
	simtest.Check(t, program)
}

func TestServedLoadHasItsOwnContext(t *testing.T) {
	type callerKey struct{}
	for timeout, want := range map[time.Duration]time.Duration{0: time.Minute, time.Hour: time.Hour} {
		require.NoError(t, served(Config[int]{LoadTimeout: timeout}, func(ctx context.Context, c *Cache[int, int]) error {
			assert.NoError(t, env.Sleep(ctx, time.Second))
			var loading context.Context
			_, err := c.Get(context.WithValue(ctx, callerKey{}, true), 0, func(ctx context.Context) (int, error) {
				loading = ctx
				return 0, nil
			})
			deadline, _ := loading.Deadline()
			assert.Equal(t, want, deadline.Sub(env.Now(ctx)))
			assert.Nil(t, loading.Value(callerKey{}))
			assert.Error(t, loading.Err(), "its timer is released")
			return err
		}))
	}
}

// Each Serve is stopped just as its loads arrive, and must not leave them counted for the next.
func TestServeRunsAgainWithAllItsLoads(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		c := New[int](Config[int]{Capacity: 1, TTL: time.Hour, LoadsMax: 2})
		ended, cancel := env.WithCancel(ctx)
		cancel()
		for _, pause := range []time.Duration{0, 0, time.Second} {
			running := 0
			err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				if err := s.Daemon(ctx, "cache", c.Serve); err != nil {
					return err
				}
				for key := range 3 {
					_, _ = c.Get(ended, key, func(ctx context.Context) (int, error) {
						running++
						defer func() { running-- }()
						return 0, env.Sleep(ctx, time.Hour)
					})
				}
				if pause > 0 {
					assert.NoError(t, env.Sleep(ctx, pause))
					assert.Equal(t, 2, running)
				}
				return nil
			})
			assert.NoError(t, err)
			assert.Zero(t, running)
			assert.Zero(t, c.flights.Load(ctx).Len())
		}
		return nil
	}, simtest.Runs(30))
}

func TestServeRuns1024LoadsByDefault(t *testing.T) {
	require.NoError(t, served(Config[int]{}, func(ctx context.Context, c *Cache[int, int]) error {
		ended, cancel := env.WithCancel(ctx)
		cancel()
		detached := 0
		for key := range 1025 {
			_, _ = c.Get(ended, key, func(ctx context.Context) (int, error) {
				if ctx.Err() == nil {
					detached++
				}
				return 0, env.Sleep(ctx, time.Hour)
			})
		}
		err := env.Sleep(ctx, time.Second)
		assert.Equal(t, 1024, detached)
		return err
	}))
}
