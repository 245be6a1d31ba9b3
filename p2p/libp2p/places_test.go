package libp2p

import (
	"crypto/ed25519"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

const inbound, outbound = network.DirInbound, network.DirOutbound

func completed(t *testing.T, cfg HostConfig) HostConfig {
	cfg.Key = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	cfg, err := cfg.withDefaults()
	require.NoError(t, err)
	return cfg
}

// reserved gives a mock host the resource manager of NewHost. Addresses are only counted: nothing is sent.
func reserved(t *testing.T, cfg HostConfig, script func(*testing.T, *mockHost, *reserve)) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		r, err := newReserve(completed(t, cfg))
		require.NoError(t, err)
		defer r.Close()
		m.net.reserve = r
		script(t, m, r)
	})
}

// take returns a place, or nil if it is refused. Without a peer its handshake goes on.
func (r *reserve) take(dir network.Direction, ip string, id peer.ID) network.ConnManagementScope {
	addr, _ := manet.FromIP(net.ParseIP(ip))
	place, err := r.OpenConnection(dir, true, addr)
	if err == nil && id != "" && place.SetPeer(id) != nil {
		place.Done()
		return nil
	}
	return place
}

// admits counts the places that different peers get at addresses of a pattern, until one is refused.
func (r *reserve) admits(dir network.Direction, pattern string, authenticate bool) (count int) {
	for ; count < 250; count++ {
		ip := strings.ReplaceAll(pattern, "*", fmt.Sprint(count))
		var id peer.ID
		if authenticate {
			id = peer.ID(fmt.Sprint(dir, ip, count))
		}
		if r.take(dir, ip, id) == nil {
			break
		}
	}
	return count
}

func TestPlacesOfPublicPeers(t *testing.T) {
	for _, c := range []struct {
		dir           network.Direction
		pattern       string
		authenticate  bool
		plain, evicts int // before and after a call of Retain
	}{
		{inbound, "10.0.0.*", false, 20, 20},
		{inbound, "10.0.0.*", true, 40, 48},
		{outbound, "10.0.0.*", true, 40, 40},
		{inbound, "192.0.2.*", false, 3, 3},
		{inbound, "192.0.2.*", true, 3, 11},
		{outbound, "192.0.2.*", true, 3, 3},
		{inbound, "2001:db8:1:*00::1", true, 3, 11},
		{inbound, "198.18.*.1", true, 40, 48},
		{inbound, "2001:db8:*::1", true, 40, 48},
	} {
		for retains, want := range map[bool]int{false: c.plain, true: c.evicts} {
			reserved(t, HostConfig{PeersMax: 20, SubnetPeersMax: 3}, func(t *testing.T, m *mockHost, r *reserve) {
				if retains {
					m.net.Retain(nil, nil)
				}
				require.Equal(t, want, r.admits(c.dir, c.pattern, c.authenticate), "%+v, Retain: %v", c, retains)
			})
		}
	}
}

func TestHandshakesCountAsConnectionsWhereNobodyMakesRoom(t *testing.T) {
	reserved(t, HostConfig{PeersMax: 3}, func(t *testing.T, _ *mockHost, r *reserve) {
		for range 2 {
			require.NotNil(t, r.take(inbound, "10.0.0.1", ""))
		}
		require.Equal(t, 4, r.admits(inbound, "10.0.0.*", true))
	})
}

func TestSubnetCountsBothDirectionsAndNoNeededPeer(t *testing.T) {
	reserved(t, HostConfig{SubnetPeersMax: 3}, func(t *testing.T, m *mockHost, r *reserve) {
		require.NotNil(t, r.take(inbound, "192.0.2.1", "public"))
		require.NotNil(t, r.take(outbound, "192.0.2.1", rawID('n')))
		require.Equal(t, 1, r.admits(outbound, "192.0.2.*", true))
		m.net.Retain(textIDs("n"), nil) // now inbound connections give way, too
		require.Equal(t, 2, r.admits(outbound, "192.0.2.*", true))
	})
}

func TestReservedHandshakesHaveALimitOfTheirOwn(t *testing.T) {
	banned := func(at netip.Addr) bool { return at.IsPrivate() }
	reserved(t, HostConfig{PeersMax: 6, RefuseFrom: banned}, func(t *testing.T, m *mockHost, r *reserve) {
		m.net.Expect([]string{"/ip4/10.0.0.1/p2p/" + string(textID('a')), "/ip4/10.0.0.2/p2p/" + string(textID('b'))})
		require.NotNil(t, r.take(outbound, "10.0.0.1", ""))
		require.Equal(t, 4, r.admits(inbound, "10.0.0.1", false))
		require.Equal(t, 2, r.admits(inbound, "10.0.0.2", false))
		require.Equal(t, 6, r.admits(inbound, "127.0.0.1", false))
	})
}

func TestQUICVerifiesTheSourceOfABusySubnet(t *testing.T) {
	reserved(t, HostConfig{SubnetPeersMax: 4}, func(t *testing.T, _ *mockHost, r *reserve) {
		var verified []bool
		for _, ip := range []string{"192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.3.1"} {
			verified = append(verified, r.VerifySourceAddress(&net.UDPAddr{IP: net.ParseIP(ip).To4()}))
		}
		require.Equal(t, []bool{false, false, true, false}, verified)
	})
}

func TestNeededPeersHavePlacesOnAFullHost(t *testing.T) {
	const needed = "abcdef"
	reserved(t, HostConfig{PeersMax: len(needed)}, func(t *testing.T, m *mockHost, r *reserve) {
		m.net.Retain(textIDs(needed), nil)
		require.Equal(t, 12+8, r.admits(inbound, "10.0.0.*", true))
		require.Equal(t, 12, r.admits(outbound, "10.0.0.*", true))
		require.Equal(t, 6, r.admits(inbound, "10.0.0.*", false))
		for i := range needed {
			require.NotNil(t, r.take(outbound, fmt.Sprint("10.0.1.", i), rawID(needed[i])))
			require.NotNil(t, r.take(inbound, fmt.Sprint("10.0.1.", i), rawID(needed[i])))
		}
		verifies := func(ip string) bool { return r.VerifySourceAddress(&net.UDPAddr{IP: net.ParseIP(ip)}) }
		require.False(t, verifies("10.0.1.0"))
		require.Equal(t, 4, r.admits(inbound, "10.0.1.0", false))
		require.True(t, verifies("10.0.1.0"))
		require.False(t, verifies("10.0.1.1"))
		require.True(t, r.VerifySourceAddress(new(net.TCPAddr)))
		require.Equal(t, 2, r.admits(inbound, "10.0.1.1", false), "PeersMax reserved handshakes in all")
	})
}

func TestOnePeerHasFewConnectionsAndBoundedMemory(t *testing.T) {
	reserved(t, HostConfig{StreamsPeerMax: 2}, func(t *testing.T, _ *mockHost, r *reserve) {
		for i, dir := range []network.Direction{inbound, inbound, inbound, inbound, outbound, outbound} {
			require.Equal(t, i != 3 && i != 5, r.take(dir, "10.0.0.1", "p") != nil, i)
		}
		require.NoError(t, r.ViewPeer("p", func(s network.PeerScope) error {
			require.NoError(t, s.ReserveMemory(2<<20, network.ReservationPriorityAlways))
			require.Error(t, s.ReserveMemory(1, network.ReservationPriorityAlways))
			return nil
		}))
		require.NoError(t, r.ViewSystem(func(s network.ResourceScope) error { // it has room for all peers at their limit
			return s.ReserveMemory(64*2<<20, network.ReservationPriorityAlways)
		}))
	})
}

func TestRatesOfNewConnections(t *testing.T) {
	reserved(t, HostConfig{SubnetPeersMax: 1}, func(t *testing.T, _ *mockHost, r *reserve) {
		allowed := func(pattern string) (count int) {
			for count < 200 && r.rate.Allow(netip.MustParseAddr(strings.ReplaceAll(pattern, "*", fmt.Sprintf("%02d", count%100)))) {
				count++
			}
			return count
		}
		patterns := []string{"192.0.2.1", "192.0.2.2", "2001:db8:1:*::1", "2001:db8:2:*00::1"}
		for _, want := range [][]int{{16, 16, 16, 80}, {2, 2, 2, 5}} {
			for i, pattern := range patterns {
				require.Equal(t, want[i], allowed(pattern), pattern)
			}
			time.Sleep(10*time.Second + time.Millisecond)
		}
		for _, ip := range []string{"127.255.0.1", "10.255.0.1", "100.127.0.1", "172.31.0.1", "192.168.255.1", "169.254.255.1", "::1", "fd00::1", "febf::1"} {
			require.Equal(t, 200, allowed(ip), ip)
			require.False(t, r.subnetOf(netip.MustParseAddr(ip)).IsValid(), ip)
		}
		for _, ip := range []string{"11.0.0.1", "100.63.0.1", "172.15.0.1", "192.169.0.1", "169.255.0.1", "fec0::1"} {
			require.True(t, r.subnetOf(netip.MustParseAddr(ip)).IsValid(), ip)
		}
	})
}

// streams counts the inbound streams without a protocol that a peer gets.
func (r *reserve) streams(id peer.ID) (count int) {
	for ; ; count++ {
		if _, err := r.OpenStream(id, inbound); err != nil {
			return count
		}
	}
}

func TestAllowanceOfAPeerShrinksAsStreamsRunOut(t *testing.T) {
	reserved(t, HostConfig{PeersMax: 9, StreamsPeerMax: 80}, func(t *testing.T, _ *mockHost, r *reserve) {
		for i, want := range []int{80, 80, 80, 80, 80, 80, 80, 80, 32, 32, 16, 8} {
			require.Equal(t, want, r.streams(peer.ID(fmt.Sprint(i))), i)
		}
	})
}

func TestLimitIsReportedForAMinute(t *testing.T) {
	reserved(t, HostConfig{PeersMax: 1, StreamsPeerMax: 8}, func(t *testing.T, m *mockHost, r *reserve) {
		reached := func() error { return stm.Do(t.Context(), m.net.LimitReached) }
		require.Equal(t, []int{8, 1}, []int{r.streams("a"), r.streams("b")})
		_, err := r.OpenStream("b", outbound)
		require.NoError(t, err)
		for _, want := range []string{"streams in one direction", "inbound handshakes"} {
			time.Sleep(10 * time.Second) // a flood changes the report only so often
			r.admits(inbound, "10.0.0.1", false)
			require.ErrorContains(t, reached(), want)
		}
		time.Sleep(time.Minute - 1)
		require.ErrorIs(t, reached(), network.ErrResourceLimitExceeded)
		time.Sleep(time.Nanosecond)
		require.NoError(t, reached())
	})
}
