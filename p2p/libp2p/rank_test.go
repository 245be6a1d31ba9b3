package libp2p

import (
	"net/netip"
	"slices"
	"testing"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestRankOrdersByReachThenRelayThenTransport(t *testing.T) {
	relay, id := "/p2p/"+string(textID('r'))+"/p2p-circuit", "/p2p/"+string(textID('a'))
	for _, browser := range []string{"/tcp/1/ws", "/tcp/1/wss", "/udp/1/quic-v1/webtransport", "/udp/1/webrtc-direct", "/udp/1/webrtc"} {
		var want []string
		for _, at := range []string{"/dns4/example.com", "/ip4/10.0.0.1", "/dns6/localhost"} {
			want = append(want, at+"/tcp/1"+id, at+browser+id, at+"/tcp/1"+relay+id, at+browser+relay+id)
		}
		reversed := slices.Clone(want)
		slices.Reverse(reversed)
		require.Equal(t, want, new(Network).Rank(append(reversed, id)))
	}
}

// doubter is a host whose first address AutoNAT has found unreachable.
type doubter struct{ *mockHost }

func (d doubter) ConfirmedAddrs() (reachable, unreachable, unknown []ma.Multiaddr) {
	return nil, d.addrs[:1], nil
}

func TestUnreachableAddressIsToldLastAndALinkLocalOneNever(t *testing.T) {
	texts := []string{"/dns4/example.com/tcp/1", "/ip6/fe80::1/tcp/1", "/ip4/127.0.0.1/tcp/1"}
	m := &mockHost{addrs: append(multiaddrs(texts...), nil)}
	id := "/p2p/" + string(textID('m'))
	require.Equal(t, []string{texts[2] + id, texts[0] + id}, (&Network{host: doubter{m}}).Addrs())
	require.Equal(t, multiaddrs(texts...), m.addrs[:3], "the host's slice has changed")
}

func TestAnnouncedAddressesKeepTheirOrder(t *testing.T) {
	announce := []string{"/ip4/127.0.0.1/tcp/1", "/dns4/example.com/tcp/1"}
	h, err := NewHost(completed(t, HostConfig{Listen: "none", Announce: announce}))
	require.NoError(t, err)
	defer h.Close()
	clear(h.Addrs()) // the caller owns it
	id := "/p2p/" + h.ID().String()
	require.Equal(t, []string{announce[0] + id, announce[1] + id}, (&Network{host: h}).Addrs())
}

func TestWhereKnowsOnlyConnectedPeers(t *testing.T) {
	onMock(t, 0, func(t *testing.T, m *mockHost) {
		m.connect("a")
		for name, want := range map[byte]netip.Addr{'a': netip.MustParseAddr("127.0.0.1"), 'b': {}} {
			at := stm.Peek(t.Context(), func(tx *stm.Tx) netip.Addr { return m.net.Where(tx, cidOf(name)) })
			require.Equal(t, want, at)
		}
	})
}
