package simnet_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
)

func TestThrottleAndByteCountsOutlastRestarts(t *testing.T) {
	const size = 100_000
	r := sim.Run(1, func(ctx context.Context) error {
		net := simnet.New(simnet.Config{BytesPerSecond: size})
		join := func(id p2p.PeerID) *simnet.Node {
			n, err := net.Join(ctx, id, simnet.NodeConfig{})
			require.NoError(t, err)
			return n
		}
		transfer := func(from, to *simnet.Node) time.Duration {
			start := env.Now(ctx)
			_, err := from.Connect(ctx, string(to.Self()))
			require.NoError(t, err)
			out, err := from.Open(ctx, to.Self(), "test")
			require.NoError(t, err)
			_, err = out.Write(make([]byte, size))
			require.NoError(t, err)
			in, err := to.Accept(ctx)
			require.NoError(t, err)
			_, err = io.ReadFull(in.Stream, make([]byte, size))
			require.NoError(t, err)
			return env.Since(ctx, start)
		}
		a, b := join("a"), join("b")
		require.Equal(t, time.Second, transfer(a, b))
		require.NoError(t, net.Throttle(ctx, "a", size/10))
		require.Equal(t, 10*time.Second, transfer(a, b), "an open connection")
		a = join("a")
		require.Equal(t, time.Second, transfer(b, a), "the other direction")
		require.Equal(t, 10*time.Second, transfer(a, b), "after a restart")
		for _, rate := range []int{0, 10 * size} {
			require.NoError(t, net.Throttle(ctx, "a", rate))
			require.Equal(t, time.Second, transfer(a, b), "the link's own limit")
		}
		require.NoError(t, a.Send(ctx, "b", []byte("abc")))
		require.EqualValues(t, 5*size+3, net.BytesSent("a"))
		require.EqualValues(t, 6*size+3, net.TotalBytesSent())
		require.Error(t, net.Throttle(ctx, "a", -1))
		return nil
	})
	require.NoError(t, r.Err)
}
