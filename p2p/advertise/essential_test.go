package advertise

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestEssentialPeerIgnoresPublicLeases(t *testing.T) {
	body := []byte("body")
	us := newShelf()
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			p := us.client(time.Hour).Peer()
			err := stm.Do(ctx, func(tx *stm.Tx) error {
				p.client.public.leases.Take(tx, time.Hour, chain.HashOf(body))
				p.Heard(tx, chain.HashOf(body))
				return nil
			})
			if err != nil {
				return err
			}
			a, b := simnet.NewLink(ctx, simnet.Config{Latency: time.Millisecond}).Pipe()
			conn := p2p.Conn{Stream: a, Essential: func(context.Context) bool { return true }}
			s.Go("serve", func(ctx context.Context) error { return Serve(ctx, p2p.Conn{Stream: b}, newShelf(body)) })
			s.Go("fetch", func(ctx context.Context) error { return p.Fetch(ctx, conn) })
			if err := env.Sleep(ctx, time.Second); err != nil {
				return err
			}
			return errEnough
		})
	})
	require.ErrorIs(t, report.Err, errEnough)
	require.Len(t, us.from, 1)
}
