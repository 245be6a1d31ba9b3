package libp2p_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

// besideBothListeners runs f with a host whose peerstore has the TCP and the QUIC address of another, as after identify.
func besideBothListeners(t *testing.T, c libp2p.Config, f func(ctx context.Context, a, b node, byTCP, byQUIC string)) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		a := newNode(t, s, libp2p.HostConfig{Key: key(1), DialBoth: true}, c)
		b := newNode(t, s, libp2p.HostConfig{Key: key(2), AlsoListen: []string{udpAddr(0)}}, libp2p.Config{})
		a.host.Peerstore().AddAddrs(b.host.ID(), b.host.Addrs(), time.Hour)
		byTCP, byQUIC := b.Addrs()[0], b.Addrs()[1]
		if strings.Contains(byTCP, "/quic-v1") {
			byTCP, byQUIC = byQUIC, byTCP
		}
		f(ctx, a, b, byTCP, byQUIC)
	})
}

func TestConnectDialsOnlyTheGivenAddress(t *testing.T) {
	besideBothListeners(t, libp2p.Config{}, func(ctx context.Context, a, b node, byTCP, byQUIC string) {
		byName := strings.Replace(byTCP, "/ip4/127.0.0.1/", "/dns4/localhost/", 1)
		for _, c := range []struct{ given, used string }{{byTCP, byTCP}, {byQUIC, byQUIC}, {byName, byTCP}} {
			_, err := a.Connect(ctx, c.given)
			require.NoError(t, err)
			require.Equal(t, c.used, a.Conns(ctx, b.Self())[0].RemoteMultiaddr().String()+"/p2p/"+string(b.Self()))
			require.Subset(t, a.host.Peerstore().Addrs(b.host.ID()), b.host.Addrs(), "the others are hidden only during the dial")
			a.Disconnect(b.Self(), p2p.CodeShutdown)
		}
		_, certifies := peerstore.GetCertifiedAddrBook(a.host.Peerstore())
		require.True(t, certifies)
	})
}

func TestOnlyASharedHostTriesOtherAddresses(t *testing.T) {
	for ownership, want := range map[libp2p.Ownership]error{libp2p.SharedHost: nil, libp2p.ExclusiveHost: libp2p.ErrUnreachable} {
		besideBothListeners(t, libp2p.Config{Ownership: ownership}, func(ctx context.Context, a, b node, _, _ string) {
			_, err := a.Connect(ctx, reservedAddr(t, libp2p.TCP)+"/p2p/"+string(b.Self()))
			require.ErrorIs(t, err, want)
		})
	}
}
