package libp2p_test

import (
	"context"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

func TestListenOnBothFamiliesAndTransports(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	scope(t, func(ctx context.Context, s *registry.Scope) {
		at := newNode(t, s, libp2p.HostConfig{
			Key: key(9), Listen: "/ip4/0.0.0.0/tcp/7600", DualStack: true,
			AlsoListen: []string{"/ip4/0.0.0.0/udp/7600/quic-v1", "/ip6/::/udp/7600/quic-v1"},
		}, libp2p.Config{})
		require.Len(t, at.Addrs(), 4)
		for i, addr := range at.Addrs() {
			from := newNode(t, s, libp2p.HostConfig{Key: key(byte(i)), DialBoth: true}, libp2p.Config{})
			_, err := from.Connect(ctx, addr)
			require.NoError(t, err)
		}
		_, err := libp2p.NewHost(libp2p.HostConfig{Key: key(8), AlsoListen: []string{tcpAddr(7600)}})
		require.ErrorContains(t, err, "AlsoListen: 127.0.0.1:7600 is in use")
	})
}

func TestOriginsReservePlacesOnANewHost(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, s *registry.Scope, before, needed node) {
		const in = network.DirInbound
		before.Retain([]p2p.PeerID{needed.Self()}, nil)
		require.NoError(t, visit(before, in, "203.0.113.1", needed.host.ID()))
		require.NoError(t, visit(before, in, "203.0.113.2", "public"))
		origins, err := stm.Query(ctx, before.Origins)
		require.NoError(t, err)
		require.Len(t, origins, 1)

		after := newNode(t, s, libp2p.HostConfig{Key: key(3)}, libp2p.Config{})
		fill(func(int) (any, error) { return takePlace(after, in, "10.0.0.1") })
		after.Expect(append(origins, "damaged"))
		require.NoError(t, visit(after, in, "203.0.113.1", needed.host.ID()))
		after.Expect(nil)
		require.Error(t, visit(after, in, "203.0.113.1", needed.host.ID()))
	})
}
