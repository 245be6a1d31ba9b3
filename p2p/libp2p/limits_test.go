package libp2p_test

import (
	"context"
	"crypto/tls"
	"math"
	"net"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/quic-go/quic-go"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

// TestTheRefusedHaveNoRoom: the resource manager has nothing for a peer that is refused, whoever lets it in.
func TestTheRefusedHaveNoRoom(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		good := newNode(t, s, libp2p.HostConfig{Key: key(2)}, libp2p.Config{})
		bad := newNode(t, s, libp2p.HostConfig{Key: key(3)}, libp2p.Config{})
		at := newNode(t, s, libp2p.HostConfig{Key: key(1), Refuse: func(p p2p.PeerID) bool { return p == bad.Self() }}, libp2p.Config{})
		for _, n := range []node{good, bad} {
			conn, err := at.host.Network().ResourceManager().OpenConnection(network.DirInbound, true, n.host.Addrs()[0])
			require.NoError(t, err)
			if err = conn.SetPeer(n.host.ID()); n.Self() == bad.Self() {
				require.ErrorIs(t, err, network.ErrResourceLimitExceeded)
			} else {
				require.NoError(t, err)
			}
			conn.Done()
		}
	})
}

func TestBanAndPardonTakeEffectAtOnce(t *testing.T) {
	scope(t, func(_ context.Context, s *registry.Scope) {
		var banned atomic.Bool
		other := newNode(t, s, libp2p.HostConfig{Key: key(2)}, libp2p.Config{})
		at := newNode(t, s, libp2p.HostConfig{Key: key(1), Refuse: func(p2p.PeerID) bool { return banned.Load() }}, libp2p.Config{})
		for _, ban := range []bool{true, false, true} {
			banned.Store(ban)
			conn, err := at.host.Network().ResourceManager().OpenConnection(network.DirInbound, false, other.host.Addrs()[0])
			require.NoError(t, err)
			require.Equal(t, ban, conn.SetPeer(other.host.ID()) != nil)
			conn.Done()
		}
	})
}

// Only the resource manager is asked: no packet is sent.
func TestConnectionRate(t *testing.T) {
	for _, c := range []struct {
		from           string
		local, limited bool
	}{
		{"/ip4/192.168.3.4", false, false},
		{"/ip4/100.64.3.4", false, false},
		{"/ip6/fd00::1", false, false},
		{"/ip4/127.0.0.1", true, false},
		{"/ip4/192.168.3.4", true, true},
		{"/ip4/203.0.113.7", false, true},
		{"/ip6/2001:db8::1", false, true},
	} {
		h, err := libp2p.NewHost(libp2p.HostConfig{Key: key(1), Listen: "none", Local: c.local, SubnetPeersMax: 40})
		require.NoError(t, err)
		admitted := 0
		for range 500 {
			if conn, err := h.Network().ResourceManager().OpenConnection(network.DirInbound, true, ma.StringCast(c.from+"/tcp/1")); err == nil {
				admitted++
				conn.Done()
			}
		}
		require.NoError(t, h.Close())
		require.Equal(t, c.limited, admitted < 500, "%+v", c)
		require.GreaterOrEqual(t, admitted, 80, "%+v", c)
	}
}

func TestQUICHandshakesAreCounted(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		at := newNode(t, s, libp2p.HostConfig{Key: key(1), Transport: libp2p.QUIC}, libp2p.Config{})
		pending := func() int {
			return at.host.Network().ResourceManager().(rcmgr.ResourceManagerState).Stat().Transient.NumConnsInbound
		}
		server, _, err := quicreuse.FromQuicMultiaddr(at.host.Addrs()[0])
		require.NoError(t, err)
		socket, err := net.ListenPacket("udp4", "127.0.0.1:0")
		require.NoError(t, err)
		defer socket.Close()
		during := 0
		_, err = quic.Dial(ctx, socket, server, &tls.Config{
			NextProtos: []string{"libp2p"}, InsecureSkipVerify: true,
			VerifyConnection: func(tls.ConnectionState) error { during = pending(); return errDone },
		}, nil)
		require.ErrorIs(t, err, errDone)
		require.Equal(t, 1, during)
		settle(t, func() bool { return pending() == 0 })
	})
}

func TestHostMetrics(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		metrics := prometheus.NewRegistry()
		pair(t, ctx,
			newNode(t, s, libp2p.HostConfig{Key: key(1), Metrics: metrics}, libp2p.Config{}),
			newNode(t, s, libp2p.HostConfig{Key: key(2), Metrics: metrics}, libp2p.Config{}))
		families, err := metrics.Gather()
		require.NoError(t, err)
		var names []string
		for _, f := range families {
			names = append(names, f.GetName())
		}
		require.Subset(t, names, []string{"libp2p_swarm_connections_opened_total", "libp2p_rcmgr_connections"})
	})
}

func TestLargestLimitsAdmitPeers(t *testing.T) {
	for _, c := range []libp2p.HostConfig{{PeersMax: math.MaxInt}, {StreamsPeerMax: math.MaxInt}, {PeersMax: math.MaxInt32, StreamsPeerMax: math.MaxInt32}} {
		scope(t, func(ctx context.Context, s *registry.Scope) {
			c.Key = key(1)
			a := newNode(t, s, libp2p.HostConfig{Key: key(2)}, libp2p.Config{})
			sa, sb := pair(t, ctx, a, newNode(t, s, c, libp2p.Config{}))
			write(t, sa, "ping")
			read(t, sb, "ping")
		})
	}
}

func TestOversizeQueueIsAnError(t *testing.T) {
	if math.MaxInt == math.MaxInt32 {
		t.Skip("no int exceeds the limit")
	}
	scope(t, func(_ context.Context, s *registry.Scope) {
		a := newNode(t, s, libp2p.HostConfig{Key: key(1)}, libp2p.Config{})
		_, err := libp2p.Bind(s, a.host, libp2p.Config{QueueMax: math.MaxInt})
		require.ErrorContains(t, err, "Config.QueueMax")
	})
}

// The peer hangs up before Accept is called. go-libp2p v0.51 kept such a connection's reservation for ever.
func TestConnectionClosedBeforeAcceptIsReleased(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		a := newNode(t, s, libp2p.HostConfig{Key: key(1)}, libp2p.Config{})
		b := newNode(t, s, libp2p.HostConfig{Key: key(2), NegotiateTimeout: 2 * patience}, libp2p.Config{})
		addr := ma.StringCast(tcpAddr(0))
		listener, err := b.host.Network().(*swarm.Swarm).TransportForListening(addr).Listen(addr)
		require.NoError(t, err)
		defer listener.Close()
		addr = listener.Multiaddr()
		conn, err := a.host.Network().(*swarm.Swarm).TransportForDialing(addr).Dial(ctx, addr, b.host.ID())
		require.NoError(t, err)
		reserved := func() (conns int) {
			require.NoError(t, b.host.Network().ResourceManager().ViewPeer(a.host.ID(), func(s network.PeerScope) error {
				conns = s.Stat().NumConnsInbound
				return nil
			}))
			return conns
		}
		settle(t, func() bool { return reserved() == 1 })
		_ = conn.CloseWithError(network.ConnShutdown) // unlike Close, it waits until the listener's side has hung up
		s.Go("accept", func(context.Context) error {
			late, err := listener.Accept() // it skips the closed connection, and fails when the listener closes
			if err == nil {
				_ = late.Close()
			}
			return nil
		})
		settle(t, func() bool { return reserved() == 0 })
	})
}
