package libp2p_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	golibp2p "github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

func TestEachUseByTheProgramSharesAHost(t *testing.T) {
	for i, use := range []func(host.Host){
		func(h host.Host) { _, _ = h.NewStream(t.Context(), h.ID(), "/program/1") },
		func(h host.Host) { h.SetStreamHandler("/program/1", nil) },
		func(h host.Host) { h.SetStreamHandlerMatch("/program/1", func(protocol.ID) bool { return false }, nil) },
	} {
		scope(t, func(_ context.Context, s *registry.Scope) {
			n := newNode(t, s, libp2p.HostConfig{Key: key(1)}, libp2p.Config{})
			require.False(t, n.Shared())
			use(n.host)
			require.True(t, n.Shared())
			require.Equal(t, i > 0, slices.Contains(n.host.Mux().Protocols(), "/program/1"))
			require.NotNil(t, n.host.Peerstore().PrivKey(n.host.ID()), "gossipsub signs with it")
		})
	}
}

func TestTLSIsPreferredAndNoiseIsSpoken(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, s *registry.Scope, a, b node) {
		onlyNoise := bound(t, s, stockHost(t, tcpAddr(0), golibp2p.Security(noise.ID, noise.New)), libp2p.Config{})
		for want, to := range map[protocol.ID]node{"/tls/1.0.0": b, noise.ID: onlyNoise} {
			require.Equal(t, want, a.Conns(ctx, mustConnect(t, ctx, a, to))[0].ConnState().Security)
		}
	})
}

func TestNewStreamOverTCPTakesHalfAMebibyteUnread(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, _ *registry.Scope, a, b node) {
		sa, _ := talking(t, ctx, a, b)
		require.NoError(t, sa.SetWriteDeadline(time.Now().Add(patience)))
		_, err := sa.Write(make([]byte, 511<<10))
		require.NoError(t, err)
	})
}

func TestHostForgetsAPeerThatHasLeftAndBoundsADialToIt(t *testing.T) {
	inVirtualTime(t, time.Millisecond, func(t *testing.T, net *internet) {
		require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			a := newNode(t, s, libp2p.HostConfig{Key: key(1), DialTimeout: 2 * time.Second}, libp2p.Config{})
			b := newNode(t, s, libp2p.HostConfig{Key: key(2)}, libp2p.Config{})
			agent := func(after time.Duration) any {
				time.Sleep(after)
				name, _ := a.host.Peerstore().Get(b.host.ID(), "AgentVersion")
				return name
			}
			mustConnect(t, ctx, a, b)
			require.Equal(t, "synod", agent(time.Second))
			a.Disconnect(b.Self(), 0)
			require.Nil(t, agent(2*time.Minute), "a peer that has left is forgotten")
			net.Partition(1)
			began := time.Now()
			_, err := a.Connect(ctx, b.addr)
			require.ErrorIs(t, err, libp2p.ErrUnreachable)
			require.Equal(t, 2*time.Second, time.Since(began))
			return nil
		}))
	})
}

func TestHostOpensOnlyTheListenersThatItIsGiven(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	for _, cfg := range []libp2p.HostConfig{
		{Listen: "/ip4/0.0.0.0/tcp/7600"},
		{Listen: tcpAddr(7600), DualStack: true},
		{Listen: udpAddr(7600), AlsoListen: []string{udpAddr(7600)}},
	} {
		cfg.Key = key(1)
		h, err := libp2p.NewHost(cfg)
		require.NoError(t, err)
		require.Equal(t, []ma.Multiaddr{ma.StringCast(cfg.Listen)}, h.Network().ListenAddresses())
		require.NoError(t, h.Close())
	}
	h, err := libp2p.NewHost(libp2p.HostConfig{Key: key(1), Listen: tcpAddr(7603), AlsoListen: []string{tcpAddr(7602), tcpAddr(7601), tcpAddr(7604)}})
	require.NoError(t, err)
	require.True(t, slices.IsSortedFunc(h.Addrs(), ma.Multiaddr.Compare), "equally good addresses keep one order")
	require.NoError(t, h.Close())
	_, err = libp2p.NewHost(libp2p.HostConfig{Key: key(1), Transport: libp2p.QUIC, Listen: udpAddr(7600), AlsoListen: []string{"nowhere"}})
	require.ErrorContains(t, err, "AlsoListen")
	socket, err := net.ListenPacket("udp4", "127.0.0.1:7600")
	require.NoError(t, err, "a closed or failed host has kept its socket")
	require.NoError(t, socket.Close())
	_, err = libp2p.NewHost(libp2p.HostConfig{Key: key(1), Transport: libp2p.QUIC, Listen: tcpAddr(7600)})
	require.ErrorContains(t, err, "not an address of the host's transport")
}

func TestMetricsCoverTheEventBusAndIdentify(t *testing.T) {
	metrics := prometheus.NewRegistry()
	h, err := libp2p.NewHost(libp2p.HostConfig{Key: key(1), Listen: "none", Metrics: metrics})
	require.NoError(t, err)
	defer h.Close()
	families, err := metrics.Gather()
	require.NoError(t, err)
	for _, prefix := range []string{"libp2p_eventbus_", "libp2p_identify_"} {
		require.Contains(t, fmt.Sprint(families), prefix)
	}
}

func TestSilentConnectionEndsByNegotiateTimeout(t *testing.T) {
	h, err := libp2p.NewHost(libp2p.HostConfig{Key: key(1), NegotiateTimeout: time.Millisecond, DialTimeout: 2 * patience})
	require.NoError(t, err)
	defer h.Close()
	silent, err := manet.Dial(h.Addrs()[0])
	if err == nil { // else the reset has come before the dial returned
		defer silent.Close()
		require.NoError(t, silent.SetReadDeadline(time.Now().Add(patience)))
		_, err = io.Copy(io.Discard, silent)
	}
	require.False(t, os.IsTimeout(err))
}
