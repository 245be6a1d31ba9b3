package campaign

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

func TestNetworkKeepsOrderAndBandwidthAndLosesWhatIsCut(t *testing.T) {
	p := Protocol{
		Sizes: []int{2}, Tolerates: func(int) int { return 0 }, Always: LimitedBandwidth, Timeout: time.Second,
		New: func(context.Context, *Cluster) System { return System{Budget: func(Usage) int { return 1 << 30 }} },
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		c := newCluster(ctx, p, 1)
		for _, n := range c.nodes {
			require.NoError(t, n.Boot(ctx, func(context.Context, store.Store) error { return nil }, func(context.Context, error) {}))
		}
		c.rewire(ctx)
		n, every := NewNetwork[int](c), func(int, int) bool { return true }
		require.NoError(t, n.Send(ctx, 0, 1, -1, 1))
		c.setLinks(ctx, true, every)
		require.NoError(t, n.Send(ctx, 0, 1, -2, 1))
		c.setLinks(ctx, false, every)
		for i := range 20 {
			require.NoError(t, n.Send(ctx, 0, 1, i, i%2*c.BytesPerSecond))
		}
		for i := range 20 {
			_, got, err := n.Receive(ctx, 1)
			require.NoError(t, err)
			require.Equal(t, i, got)
		}
		require.WithinRange(t, env.Now(ctx).Add(-10*time.Second), c.began.Add(c.Latency), c.began.Add(2*c.Latency))
		require.Equal(t, 1+10*c.BytesPerSecond, c.usage.SentBytes)
		return c.failure
	}).Err)
}
