package libp2p

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	core "github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/p2p/net/connmgr"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

func TestOriginsAreTheLastFourAddressesFromWhichANeededPeerCame(t *testing.T) {
	reserved(t, HostConfig{}, func(t *testing.T, m *mockHost, r *reserve) {
		origins := func() string {
			all := stm.Peek(t.Context(), m.net.Origins)
			defer clear(all) // the caller owns it
			return strings.ReplaceAll(strings.Join(all, " "), "/p2p/"+string(textID('n')), "")
		}
		m.net.Retain(textIDs("n"), nil)
		for _, ip := range []string{"10.0.0.1", "10.0.0.2", "127.0.0.1", "fd00::3", "10.0.0.4", "10.0.0.4"} {
			r.take(inbound, ip, rawID('n')).Done()
		}
		r.take(outbound, "10.0.0.5", rawID('n')).Done()
		for range 2 {
			require.Equal(t, "/ip4/10.0.0.2 /ip6/fd00::3 /ip4/10.0.0.4", origins())
		}
		m.net.Expect([]string{"/p2p/" + string(textID('a'))})
		require.False(t, r.needs(rawID('a')))
		m.net.Retain(nil, nil)
		require.Empty(t, origins())
		m.net.Expect([]string{"/ip4/10.0.0.6/p2p/" + string(textID('n')), "/dns4/localhost/p2p/" + string(textID('n'))})
		require.Equal(t, "/ip4/10.0.0.6", origins())
		m.net.Retain(nil, nil)
		require.Equal(t, "/ip4/10.0.0.6", origins())
		require.True(t, m.net.Reserves())
		require.False(t, r.expects(netip.Addr{}))
		m.stop()
		m.net.Expect([]string{"/ip4/10.0.0.6/p2p/" + string(textID('n'))})
		require.False(t, r.needs(rawID('n')) || r.evicts())
	})
}

func TestForeignHostHasNoReserve(t *testing.T) {
	onMock(t, 0, func(t *testing.T, m *mockHost) {
		m.net.Expect([]string{"/ip4/10.0.0.6/p2p/" + string(textID('n'))})
		origins := stm.Peek(t.Context(), m.net.Origins)
		require.Empty(t, origins)
		require.False(t, m.net.Reserves())
		require.NoError(t, stm.Do(t.Context(), m.net.LimitReached))
	})
}

func TestWhoMakesRoomForANewcomer(t *testing.T) {
	const subnet = " /ip4/192.0.2.1/tcp/1"
	for _, c := range []struct {
		conns []string
		gap   time.Duration
		want  string
	}{
		{[]string{"a out", "e", "d", "c", "b", "f"}, time.Minute, "close e 1001"},
		{[]string{"a", "b" + subnet, "c" + subnet, "d" + subnet}, time.Minute, "close b 1001"},
		{[]string{"a out" + subnet, "b out" + subnet, "c" + subnet}, time.Minute, ""},
		{[]string{"u", "v", "w", "x", "a"}, 10 * time.Second, "close x 1001"},
		{[]string{"u", "v", "w", "x", "a"}, 10*time.Second - 1, "close w 1001"},
	} {
		reserved(t, HostConfig{PeersMax: 2, SubnetPeersMax: 2}, func(t *testing.T, m *mockHost, _ *reserve) {
			m.net.Retain(nil, textIDs("uvwx"))
			for _, line := range c.conns {
				time.Sleep(c.gap)
				m.connect(line)
			}
			require.Equal(t, c.want, m.did(0), c)
		})
	}
}

func TestNobodyMakesRoomWithoutRetainOrOnASharedHost(t *testing.T) {
	reserved(t, HostConfig{PeersMax: 1}, func(t *testing.T, m *mockHost, _ *reserve) {
		for _, line := range []string{"a", "b", "c"} {
			m.connect(line)
		}
		m.did(0)
		m.net.cfg.Ownership = SharedHost
		m.net.Retain(nil, nil)
		m.connect("d")
		require.Equal(t, "abcd", m.named(m.net.Connected))
	})
}

func TestPeerHasTheBestStandingThatAnyOwnerGivesIt(t *testing.T) {
	onMock(t, 0, func(t *testing.T, m *mockHost) {
		tagged := func() (all []string) { // "!" marks a protection
			m.did(0)
			for tag, on := range m.tags {
				if on {
					all = append(all, tag)
				}
			}
			return all
		}
		m.net.Retain([]p2p.PeerID{cidOf('a')}, append(textIDs("abr"), cidOf('z')))
		m.net.RetainFor("other", textIDs("b"), append(textIDs("a"), "malformed"))
		require.ElementsMatch(t, []string{"a", "a!", "b", "b!", "r", "z"}, tagged())
		require.True(t, m.net.needs(textID('a')))
		m.net.RetainFor("other", nil, nil)
		require.Len(t, m.net.retained.byOwner, 1)
		relayed := m.connect("a relayed")
		m.connect("z relayed")
		require.ElementsMatch(t, []string{"a", "a!", "b", "z", "r", "r!"}, tagged())
		relayed.end(0, true)
		require.ElementsMatch(t, []string{"a", "a!", "b", "z", "r"}, tagged())
		m.net.RetainFor("other", textIDs("b"), nil)
		m.stop()
		require.Empty(t, tagged())
	})
}

func TestGaterRefusesAtEveryStage(t *testing.T) {
	cfg := HostConfig{
		Refuse:     func(id p2p.PeerID) bool { return id == textID('b') },
		RefuseFrom: func(at netip.Addr) bool { return at == netip.MustParseAddr("10.0.0.2") },
	}
	reserved(t, cfg, func(t *testing.T, m *mockHost, r *reserve) {
		g := gater{r}
		for line, want := range map[string]bool{"a /ip4/10.0.0.1/tcp/1": true, "b /ip6/::ffff:10.0.0.2/tcp/1": false} {
			c := m.conn(line)
			id := c.RemotePeer()
			upgraded, _ := g.InterceptUpgraded(c)
			require.Equal(t, [5]bool{want, want, want, want, want}, [5]bool{
				g.InterceptPeerDial(id), g.InterceptAddrDial(id, c.RemoteMultiaddr()), g.InterceptAccept(c), g.InterceptSecured(inbound, id, c), upgraded,
			})
		}
		m.net.Retain(textIDs("n"), nil)
		require.True(t, g.InterceptAddrDial(rawID('n'), ma.StringCast("/ip4/10.0.0.2/tcp/1")))
	})
}

func TestNetworksOfOneHostHaveTheirOwnTags(t *testing.T) {
	manager, err := connmgr.NewConnManager(1, 2)
	require.NoError(t, err)
	defer manager.Close()
	var both [2]*Network
	for i := range both {
		both[i] = &Network{host: managed{manager: manager}, table: stm.NewVar(table{}), over: stm.NewVar(false)}
		both[i].Retain(textIDs("a"), nil)
	}
	both[0].Retain(nil, nil)
	require.True(t, manager.IsProtected(rawID('a'), ""))
}

type managed struct {
	host.Host
	manager *connmgr.BasicConnMgr
}

func (h managed) ConnManager() core.ConnManager { return h.manager }
