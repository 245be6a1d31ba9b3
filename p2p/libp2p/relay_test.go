package libp2p_test

import (
	"context"
	"net/netip"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	"github.com/libp2p/go-libp2p/p2p/protocol/holepunch"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

func dialDirect(ctx context.Context, from, to node) error {
	return from.host.Connect(network.WithForceDirectDial(ctx, "upgrade"), *host.InfoFromHost(to.host))
}

func TestRelayedPeerUpgradesToDirect(t *testing.T) {
	for _, ownership := range []libp2p.Ownership{libp2p.SharedHost, libp2p.ExclusiveHost} {
		scope(t, func(ctx context.Context, s *registry.Scope) {
			cfg, r := libp2p.Config{Ownership: ownership}, newRelay(t, relay.WithInfiniteLimits())
			a, b := stockNode(t, s, cfg), stockNode(t, s, cfg)
			if a.Self() > b.Self() { // the rule for simultaneous dials would keep the relayed connection
				a, b = b, a
			}
			b = b.through(r)
			where := func(tx *stm.Tx) netip.Addr { return a.Where(tx, b.Self()) }
			_, err := a.Connect(ctx, b.addr)
			require.ErrorContains(t, err, "NO_RESERVATION")
			reserve(t, ctx, b, r)
			relayed, _ := talking(t, ctx, a, b) // with no back-off
			program := programStream(t, ctx, a, b)
			require.Zero(t, query(t, ctx, where))

			require.NoError(t, dialDirect(ctx, b, a))
			require.ErrorIs(t, gone(t, ctx, relayed), p2p.ErrGone)
			settle(t, func() bool { return query(t, ctx, where).IsLoopback() })
			sa, sb := talking(t, ctx, a, b)
			if ownership == libp2p.SharedHost {
				require.NoError(t, program())
			}
			require.NoError(t, r.Close())
			write(t, sa, "x")
			read(t, sb, "x")
		})
	}
}

func TestLimitedRelayNeedsAnUpgrade(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		r := newRelay(t)
		a, b := stockNode(t, s, libp2p.Config{}), stockNode(t, s, libp2p.Config{}).through(r)
		reserve(t, ctx, b, r)
		_, err := a.Connect(ctx, b.addr)
		require.ErrorIs(t, err, libp2p.ErrUnreachable)
		require.ErrorIs(t, err, network.ErrLimitedConn)
		require.NotContains(t, query(t, ctx, a.Connected), b.Self())
		require.Equal(t, network.Limited, a.host.Network().Connectedness(b.host.ID()))

		// Real hole punching needs public addresses, so the test plays its part.
		c := stockNode(t, s, libp2p.Config{})
		c.host.SetStreamHandler(holepunch.Protocol, func(st network.Stream) { _ = st.Reset() })
		dial := registry.Fork(s, "connect", func(ctx context.Context) (p2p.PeerID, error) { return c.Connect(ctx, b.addr) })
		settle(t, func() bool { return b.host.Network().Connectedness(c.host.ID()) == network.Limited })
		require.NoError(t, dialDirect(ctx, b, c))
		_, err = dial.Wait(ctx)
		require.NoError(t, err)
		talking(t, ctx, c, b)
	})
}

func TestRetainCoversRelaysAndIsUndone(t *testing.T) {
	h, r := stockHost(t, tcpAddr(0)), newRelay(t, relay.WithInfiniteLimits())
	manager := h.ConnManager()
	var b, c node
	scope(t, func(ctx context.Context, s *registry.Scope) {
		a := bound(t, s, h, libp2p.Config{})
		b, c = stockNode(t, s, libp2p.Config{}).through(r), stockNode(t, s, libp2p.Config{})
		reserve(t, ctx, b, r)
		a.Retain([]p2p.PeerID{b.Self(), "malformed"}, []p2p.PeerID{c.Self()})
		talking(t, ctx, a, b)
		talking(t, ctx, a, c)
		require.True(t, manager.IsProtected(b.host.ID(), ""))
		require.True(t, manager.IsProtected(r.ID(), ""))
		require.False(t, manager.IsProtected(c.host.ID(), ""))
		require.Positive(t, manager.GetTagInfo(c.host.ID()).Value)

		manager.Protect(b.host.ID(), "program")
		a.Retain([]p2p.PeerID{c.Self()}, nil)
		require.False(t, manager.IsProtected(r.ID(), ""))
		require.True(t, manager.IsProtected(c.host.ID(), ""))
	})
	require.False(t, manager.IsProtected(c.host.ID(), ""))
	require.Zero(t, manager.GetTagInfo(c.host.ID()).Value)
	require.True(t, manager.IsProtected(b.host.ID(), "program"))
}
