package cache_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cache"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// Package internal/loadcache has the tests of the details.
func TestLoadFillsTheCacheAfterItsCallerHasLeft(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			c := cache.New[string](ctx, s, cache.Config[int]{Capacity: 1, TTL: time.Hour})
			impatient, cancel := env.WithTimeout(ctx, time.Second)
			defer cancel()
			_, err := c.Get(impatient, "report", func(ctx context.Context) (int, error) { return 7, env.Sleep(ctx, 3*time.Second) })
			assert.ErrorIs(t, err, context.DeadlineExceeded)
			return stm.Do(ctx, func(tx *stm.Tx) error {
				v, ok := c.Peek(tx, "report")
				tx.Check(ok)
				assert.Equal(t, []int{7, 1}, []int{v, c.Len(tx)})
				c.Forget(tx, "report")
				assert.Zero(t, c.Len(tx))
				return nil
			})
		})
	}).Err)
}
