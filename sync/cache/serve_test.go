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
				assert.ErrorIs(t, c.Serve(ctx, nil), errServing)
				return err
			})
		})
	}
	require.NoError(t, program(t.Context()))
	simtest.Check(t, program)
}
