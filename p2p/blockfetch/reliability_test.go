package blockfetch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// guestsLast opens the session of peer 0 before all others.
type guestsLast struct{ *Client }

func (c guestsLast) Fetch(ctx context.Context, conn p2p.Conn) error {
	if conn.Peer != "0" {
		if err := env.Sleep(ctx, time.Microsecond); err != nil {
			return err
		}
	}
	return c.Client.Fetch(ctx, conn)
}

// Twelve nearer peers announce a block before peer 0 does, and never bring it.
func TestNearerPeersWithholdABody(t *testing.T) {
	declines := late(source(nil), 2*time.Second)
	for name, c := range map[string]struct {
		guest     server
		essential bool
		older     bool
		delivered int // blocks that peer 0 has brought before
		limit     time.Duration
	}{
		"essential":          {guest: declines, essential: true, limit: 50 * time.Millisecond},
		"public and new":     {guest: declines, limit: 8 * time.Second},
		"public and older":   {guest: dictate(), older: true, limit: 3 * time.Second},
		"public, and of use": {guest: dictate(), delivered: 1, limit: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			all := blocks(c.delivered+1, 0)
			n := newNode()
			cfg := n.config()
			cfg.Essential = func(_ *stm.Tx, p p2p.PeerID) bool { return c.essential && p == "0" }
			cfg.RTT = func(_ *stm.Tx, p p2p.PeerID) (time.Duration, bool) { return time.Millisecond, p != "0" }
			servers := append([]server{serving(source(all))}, slices.Repeat([]server{c.guest}, 12)...)
			watch := func(ctx context.Context) error {
				err := errors.Join(n.offer(ctx, "0", fragment(all[:c.delivered])), n.selected(ctx, c.delivered))
				for i := range slices.Backward(servers) {
					err = errors.Join(err, n.offer(ctx, p2p.PeerID(fmt.Sprint(i)), fragment(all)), env.Sleep(ctx, time.Millisecond))
				}
				ctx, cancel := env.WithTimeout(ctx, c.limit)
				defer cancel()
				return errors.Join(err, n.selected(ctx, len(all)))
			}
			var f fetcher = client(cfg)
			if c.older {
				f = guestsLast{client(cfg)}
			}
			require.NoError(t, sim.Run(1, func(ctx context.Context) error {
				_, err := fetching(ctx, f, watch, servers...)
				return err
			}).Err)
		})
	}
}
