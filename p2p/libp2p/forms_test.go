package libp2p_test

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	golibp2p "github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

func TestEveryTransport(t *testing.T) {
	if !netns.Enter(t) { // WebRTC opens sockets on all interfaces
		return
	}
	for _, listen := range []string{"tcp/0", "tcp/0/ws", "udp/0/quic-v1", "udp/0/quic-v1/webtransport", "udp/0/webrtc-direct"} {
		t.Run(listen, func(t *testing.T) {
			scope(t, func(ctx context.Context, s *registry.Scope) {
				a := stockNode(t, s, libp2p.Config{})
				b := bound(t, s, stockHost(t, "/ip4/127.0.0.1/"+listen), libp2p.Config{})
				sa, sb := talking(t, ctx, a, b)
				require.NoError(t, sa.(p2p.Prober).Probe())
				program := programStream(t, ctx, a, b) // waits for identify

				unknown, err := a.Open(ctx, b.Self(), "/synod/unknown/1")
				require.NoError(t, err)
				require.NoError(t, unknown.SetWriteDeadline(time.Now().Add(patience)))
				if listen == "udp/0/webrtc-direct" { // there only a reader learns of a reset
					_, _ = unknown.Write(make([]byte, 1000))
					_, err = unknown.Read(make([]byte, 1))
				}
				for err == nil {
					_, err = unknown.Write(make([]byte, 1000))
				}
				require.ErrorIs(t, err, libp2p.ErrProtocol)
				_, err = unknown.Read(make([]byte, 1))
				require.ErrorIs(t, err, p2p.ErrProtocol)

				sb.Watch()
				a.Disconnect(b.Self(), p2p.CodeShutdown)
				var reset *p2p.ResetError
				require.ErrorAs(t, gone(t, ctx, sb), &reset)
				require.NoError(t, program())
			})
		})
	}
}

func TestEveryFormOfPeerID(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		a := newNode(t, s, libp2p.HostConfig{Key: key(1)}, libp2p.Config{})
		for _, kind := range crypto.KeyTypes {
			private, _, err := crypto.GenerateKeyPair(kind, 2048)
			require.NoError(t, err)
			b := bound(t, s, stockHost(t, tcpAddr(0), golibp2p.Identity(private)), libp2p.Config{})
			bare, cid := b.host.Addrs()[0].String(), peer.ToCid(b.host.ID()).String()
			for _, addr := range []string{bare + "/p2p/" + cid, bare + "/ipfs/" + string(b.Self()), b.addr + "/"} {
				require.Equal(t, []string{b.addr}, a.Rank([]string{"malformed", addr, bare, addr}))
				id, err := a.Connect(ctx, addr)
				require.NoError(t, err)
				require.Equal(t, b.Self(), id)
			}
			_, err = a.Open(ctx, p2p.PeerID(cid), echoID)
			require.NoError(t, err)
			a.Disconnect(p2p.PeerID(cid), p2p.CodeShutdown)
			require.Empty(t, query(t, ctx, a.Connected))
		}
	})
}

// claimingHost reports addresses on which nothing listens. Nobody dials them.
type claimingHost struct {
	host.Host
	addrs, reachable []ma.Multiaddr
}

func (h *claimingHost) Addrs() []ma.Multiaddr { return h.addrs }

func (h *claimingHost) ConfirmedAddrs() (reachable, unreachable, unknown []ma.Multiaddr) {
	return h.reachable, nil, nil
}

func TestAddrsAreRankedByReachability(t *testing.T) {
	scope(t, func(_ context.Context, s *registry.Scope) {
		h := &claimingHost{Host: stockHost(t, tcpAddr(0))}
		want := []string{
			"/dns4/node.example.com/tcp/1",
			"/dns4/node.example.com/tcp/1/ws",
			"/dns4/relay.example.com/tcp/1/p2p/" + string(newID(t)) + "/p2p-circuit",
			"/ip4/10.1.2.3/tcp/1",
			"/ip4/127.0.0.1/tcp/1",
			"/dns4/localhost/tcp/1/ws",
		}
		for i, a := range slices.Backward(want) {
			h.addrs = append(h.addrs, ma.StringCast(a))
			want[i] += "/p2p/" + h.ID().String()
		}
		h.addrs = append(h.addrs, ma.StringCast("/ip4/0.0.0.0/tcp/1"), ma.StringCast("/p2p-circuit"))
		n := bound(t, s, h, libp2p.Config{})
		require.Equal(t, want, n.Addrs())
		require.Equal(t, want, n.Rank(slices.Concat(want[3:], want[:3])))
		for _, name := range []string{"two words", "two\nlines", "no\u00a0break", "\x1b[0m"} {
			require.Empty(t, n.Rank([]string{"/dns4/" + name + "/tcp/1/p2p/" + h.ID().String()}))
		}
		h.reachable = h.addrs[4:5]
		require.Equal(t, want[1], n.Addrs()[0])
	})
}

func TestUndialledAddressNamesTheCause(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		a := newNode(t, s, libp2p.HostConfig{Key: key(1), RefuseFrom: netip.Addr.IsLoopback}, libp2p.Config{})
		b := stockNode(t, s, libp2p.Config{})
		_, err := a.Connect(ctx, b.through(newRelay(t)).addr)
		require.ErrorContains(t, err, "no transport")
		require.NotContains(t, err.Error(), "resolve")
		_, err = a.Connect(ctx, b.addr)
		require.ErrorIs(t, err, libp2p.ErrRefused)
	})
}
