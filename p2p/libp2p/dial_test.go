package libp2p_test

import (
	"context"
	"net/netip"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

// RefuseFrom runs after go-libp2p has found a transport for the address, and before it uses one.
func TestClosingTheHostDuringADialEndsItWithAnError(t *testing.T) {
	transports(t, func(t *testing.T, tr libp2p.Transport) {
		scope(t, func(ctx context.Context, s *registry.Scope) {
			var a node
			closeHost := func(netip.Addr) bool { _ = a.host.Close(); return false }
			a = newNode(t, s, libp2p.HostConfig{Key: key(1), Transport: tr, RefuseFrom: closeHost}, libp2p.Config{})
			b := newNode(t, s, libp2p.HostConfig{Key: key(2), Transport: tr}, libp2p.Config{})
			_, err := a.Connect(ctx, b.addr)
			require.ErrorIs(t, err, libp2p.ErrUnreachable)
		})
	})
}

func TestADirectAddressIsDialledBesideARelayedConnection(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		r, a, b := newRelay(t), stockNode(t, s, libp2p.Config{}), stockNode(t, s, libp2p.Config{})
		relayed := b.through(r)
		reserve(t, ctx, relayed, r)
		_, err := a.Connect(ctx, relayed.addr)
		require.ErrorIs(t, err, network.ErrLimitedConn)
		talking(t, ctx, a, b)
	})
}
