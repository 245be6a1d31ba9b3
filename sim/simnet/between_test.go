package simnet_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestDelayBetween(t *testing.T) {
	distance := map[p2p.PeerID]time.Duration{"near": time.Millisecond, "far": time.Second}
	for peer, d := range distance {
		var took []time.Duration
		r := sim.Run(1, func(ctx context.Context) error {
			net := simnet.New(simnet.Config{Latency: time.Hour, DelayBetween: func(a, b p2p.PeerID) func(*rand.Rand) time.Duration {
				return func(*rand.Rand) time.Duration { return distance[a] + distance[b] }
			}})
			a, errA := net.Join(ctx, "a", simnet.NodeConfig{})
			b, errB := net.Join(ctx, peer, simnet.NodeConfig{})
			began := env.Now(ctx)
			note := func(_ any, err error) error { took = append(took, env.Since(ctx, began)); return err }
			if err := errors.Join(errA, errB, note(a.Connect(ctx, string(peer)))); err != nil {
				return err
			}
			out, errA := a.Open(ctx, peer, "test")
			in, errB := b.Accept(ctx)
			return errors.Join(errA, errB, note(in.Stream.Write([]byte{1})), note(out.Read([]byte{0})),
				a.Send(ctx, peer, nil), note(stm.Atomically(ctx, b.Receive)))
		})
		require.NoError(t, r.Err)
		require.Equal(t, []time.Duration{2 * d, 3 * d, 4 * d, 5 * d}, took)
	}
}
