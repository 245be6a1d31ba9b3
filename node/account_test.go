package node_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// TestAccounts: a node can tell what each of its sessions has cost, in the transaction that tells of the sessions.
func TestAccounts(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		return withEvil(ctx, attack{}, func(ctx context.Context, d *duel) error {
			if err := env.Sleep(ctx, 30*time.Second); err != nil { // sessions tell their account every 10 s
				return err
			}
			bad, err := stm.Query(ctx, func(tx *stm.Tx) error {
				known := map[string]account.Usage{}
				for _, u := range d.nodes[0].Accounts().Sessions(tx) {
					known[fmt.Sprint(u.Peer, u.Protocol, u.Ours)] = u
				}
				for _, k := range d.nodes[0].Sessions(tx) {
					u, ok := known[fmt.Sprint(k.Peer, k.Protocol, k.Role == table.Initiator)]
					if !ok || k.Peer == name(1) && k.Protocol == chainsync.Protocol().ID() && (u.Read == 0 || u.Written == 0) {
						return fmt.Errorf("%v has cost %+v", k, u)
					}
				}
				if len(known) != len(d.nodes[0].Sessions(tx)) || len(known) == 0 {
					return fmt.Errorf("%d accounts", len(known))
				}
				return nil
			})
			return errors.Join(err, bad)
		})
	})
	require.NoError(t, r.Err)
}

// TestGreed: who asks for more than the node can take, and never stops, is kept waiting, then penalised, and only at last refused; others do not notice.
func TestGreed(t *testing.T) {
	long.SkipUnlessWide(t)
	r := sim.Run(1, func(ctx context.Context) error {
		ping := attack{act: func(ctx context.Context, p *puppet) error {
			if err := p.greet(ctx); err != nil {
				return err
			}
			c, err := p.open(ctx, keepalive.Protocol().ID())
			if err != nil {
				return err
			}
			return keepalive.Ping(ctx, c, keepalive.Config{Every: time.Microsecond})
		}}
		d := &duel{w: newWorld(ctx, evilLeader+1), limit: tight, account: account.Config{BytesPerSecond: 2 << 10}}
		start := env.Now(ctx)
		return d.run(ctx, ping, func(ctx context.Context, d *duel) error {
			refused := func(tx *stm.Tx) bool { return d.ledger.Refused(tx, evil) }
			if err := until(ctx, "it is penalised", func(tx *stm.Tx) bool { return d.ledger.Score(tx, evil) < 0 && !refused(tx) }); err != nil {
				return err
			}
			if took := env.Now(ctx).Sub(start); took < time.Minute {
				return fmt.Errorf("penalised after %v", took)
			}
			if err := until(ctx, "it is refused", refused); err != nil {
				return err
			}
			return errors.Join(d.unmoved(ctx), clean(ctx, d.nodes...))
		})
	})
	require.NoError(t, r.Err)
}
