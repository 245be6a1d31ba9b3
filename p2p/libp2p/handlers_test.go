package libp2p_test

import (
	"context"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

func TestHandleAddsAProtocolForConnectedPeers(t *testing.T) {
	const laterID = "/synod/later/1"
	two(t, libp2p.TCP, func(ctx context.Context, _ *registry.Scope, a, b node) {
		pair(t, ctx, a, b)
		early, err := a.Open(ctx, b.Self(), laterID)
		require.NoError(t, err)
		_, err = early.Read(make([]byte, 1))
		require.ErrorIs(t, err, p2p.ErrProtocol)

		require.NoError(t, b.Handle([]string{echoID, laterID}))
		_, err = a.Open(ctx, b.Self(), laterID)
		require.NoError(t, err)
		in, err := b.Accept(ctx)
		require.NoError(t, err)
		require.Equal(t, laterID, in.Protocol)
		require.False(t, b.Shared(), "the Network's own handlers do not make its host a shared one")
	})
}

func TestHandleAddsAllProtocolsOrNoneAndEndsWithItsNetwork(t *testing.T) {
	h, err := libp2p.NewHost(libp2p.HostConfig{Key: key(1), Listen: "none"})
	require.NoError(t, err)
	defer h.Close()
	h.SetStreamHandler("/taken/1", func(network.Stream) {})
	before := h.Mux().Protocols()
	var n *libp2p.Network
	scope(t, func(_ context.Context, s *registry.Scope) {
		n, err = libp2p.Bind(s, h, libp2p.Config{Ownership: libp2p.SharedHost})
		require.NoError(t, err)
		require.ErrorIs(t, n.Handle([]string{echoID, "no slash"}), libp2p.ErrProtocol)
		require.ErrorContains(t, n.Handle([]string{echoID, "/taken/1"}), "already has a handler for /taken/1")
		require.ElementsMatch(t, before, h.Mux().Protocols())

		require.NoError(t, n.Handle([]string{echoID}))
		require.NoError(t, n.Handle([]string{echoID}), "its own handler is no conflict")
		require.Contains(t, h.Mux().Protocols(), protocol.ID(echoID))
	})
	require.ErrorIs(t, n.Handle([]string{echoID}), p2p.ErrGone)
	require.ElementsMatch(t, before, h.Mux().Protocols())
}

// wrappedHost is another value for one host, as a routed host is.
type wrappedHost struct{ host.Host }

func TestASecondNetworkCannotTakeAProtocol(t *testing.T) {
	const otherID = "/other/1"
	two(t, libp2p.TCP, func(ctx context.Context, _ *registry.Scope, a, b node) {
		for _, h := range []host.Host{b.host, wrappedHost{b.host}} {
			for _, ownership := range []libp2p.Ownership{0, libp2p.SharedHost, libp2p.ExclusiveHost} {
				scope(t, func(_ context.Context, s *registry.Scope) {
					second, err := libp2p.Bind(s, h, libp2p.Config{Ownership: ownership})
					require.NoError(t, err)
					require.ErrorContains(t, second.Handle([]string{otherID, echoID}), "already has a handler for "+echoID)
					require.NotContains(t, h.Mux().Protocols(), protocol.ID(otherID))
					require.NoError(t, second.Handle([]string{otherID}), "neither the refusal nor an earlier Network holds it")
				})
			}
		}
		pair(t, ctx, a, b)
	})
}
