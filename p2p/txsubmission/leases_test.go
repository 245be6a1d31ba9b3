package txsubmission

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

// Other peers hold several windows of transactions, and let go of some every 1.5 s.
func TestWithholdersThatTakeTurns(t *testing.T) {
	const turn = leaseDefault * 5 / 4
	for name, c := range map[string]struct {
		source, holders bool // are essential
		wait            time.Duration
		together        int // they let go of so many at a time
	}{
		"essential beside public":    {source: true},
		"essential beside essential": {source: true, holders: true, wait: turn},
		"public beside public":       {wait: turn},
		"public beside essential":    {holders: true, wait: turn},
		"a window at a time":         {together: WindowMax, wait: turn},
	} {
		var took time.Duration
		report := sim.Run(1, func(ctx context.Context) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				all := loose(1, 3*WindowMax, 100)
				us := newPool()
				holder := &pull{client: client(config(us)), essential: c.holders}
				err := stm.Do(ctx, func(tx *stm.Tx) error {
					for i, raw := range all {
						holder.ownLeases().Take(tx, time.Duration(i/max(c.together, 1)+1)*1500*time.Millisecond, chain.HashOf(raw))
					}
					return nil
				})
				if err != nil {
					return err
				}
				a, b := simnet.NewLink(ctx, simnet.Config{Latency: time.Millisecond}).Pipe()
				conn := p2p.Conn{Stream: a, Essential: func(context.Context) bool { return c.source }}
				s.Go("server", func(ctx context.Context) error { return Serve(ctx, p2p.Conn{Stream: b}, newPool(all...)) })
				s.Go("client", func(ctx context.Context) error { return holder.client.Pull(ctx, conn) })
				began := env.Now(ctx)
				if err := us.knows(ctx, len(all)); err != nil {
					return err
				}
				took = env.Now(ctx).Sub(began)
				return errEnough
			})
		})
		require.ErrorIs(t, report.Err, errEnough, name)
		require.InDelta(t, c.wait.Seconds(), took.Seconds(), 0.2, name)
	}
}
