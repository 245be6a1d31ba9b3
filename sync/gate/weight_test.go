package gate_test

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

func TestZeroWeightPassesALine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, begin := t.Context(), time.Now()
		s, l := gate.NewSemaphore(1), gate.NewLimiter(time.Hour, 1)
		for _, take := range []func(context.Context, int) error{s.Acquire, l.Wait} {
			require.NoError(t, take(ctx, 1))
			go func() { _ = take(ctx, 1) }()
			synctest.Wait()
			require.NoError(t, take(ctx, 0))
			require.Panics(t, func() { _ = take(ctx, -1) })
		}
		require.NoError(t, do(ctx, func(tx *stm.Tx) {
			require.True(t, s.TryAcquire(tx, 0))
			require.True(t, l.Allow(tx, 0))
			s.Release(tx, 0)
			l.Return(tx, 0)
			require.Zero(t, s.Free(tx))
			require.Zero(t, l.Tokens(tx))
		}))
		require.Zero(t, time.Since(begin))
	})
}

func TestHugeWeightsDoNotOverflow(t *testing.T) {
	s, l := gate.NewSemaphore(1), gate.NewLimiter(time.Hour, 3)
	require.Panics(t, func() { _ = do(t.Context(), func(tx *stm.Tx) { s.Release(tx, math.MaxInt) }) })
	require.NoError(t, do(t.Context(), func(tx *stm.Tx) {
		require.True(t, l.Allow(tx, 3))
		l.Return(tx, math.MaxInt)
		require.Equal(t, 3, l.Tokens(tx))
	}))
}
