package libp2p

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Addrs returns the addresses that other nodes can give to Connect, in the order of [Network.Rank].
// Those that AutoNAT has found reachable come first, and those found unreachable last.
// HostConfig.Announce keeps its order.
func (n *Network) Addrs() []string {
	all := slices.Clone(n.host.Addrs())
	if _, own := n.host.(*ownHost); !own {
		all = slices.DeleteFunc(all, func(a ma.Multiaddr) bool {
			return len(a) == 0 || a[0].Code() == ma.P_CIRCUIT || manet.IsIPUnspecified(a) || manet.IsIP6LinkLocal(a)
		})
		verdict := n.reachability()
		slices.SortStableFunc(all, func(a, b ma.Multiaddr) int {
			return cmp.Or(verdict[b.String()]-verdict[a.String()], reach(b)-reach(a))
		})
	}
	addrs := []string{}
	for _, a := range all {
		addrs = append(addrs, withID(a, n.host.ID()))
	}
	return addrs
}

// reachability maps the addresses that AutoNAT has tested to 1 if they are reachable, else to -1.
func (n *Network) reachability() map[string]int {
	verdict := map[string]int{}
	if h, ok := n.host.(confirmer); ok {
		reachable, unreachable, _ := h.ConfirmedAddrs()
		for _, a := range reachable {
			verdict[a.String()] = 1
		}
		for _, a := range unreachable {
			verdict[a.String()] = -1
		}
	}
	return verdict
}

// confirmer is a host that reports AutoNAT's results, as libp2p's basic host does.
type confirmer interface {
	ConfirmedAddrs() (reachable, unreachable, unknown []ma.Multiaddr)
}

// Rank returns the well-formed addresses among addrs, each once and in canonical form, so that it
// ends in the p2p.PeerID of its peer. Public addresses come before private ones, and loopback last.
// Within each group direct addresses come before relays, and TCP and QUIC before browser transports.
func (n *Network) Rank(addrs []string) []string {
	var ranked []string
	ranks := map[string]int{}
	for _, addr := range addrs {
		info, err := peer.AddrInfoFromString(addr)
		if err != nil || len(info.Addrs) == 0 || strings.ContainsFunc(addr, isBlank) {
			continue
		}
		addr = withID(info.Addrs[0], info.ID)
		if _, seen := ranks[addr]; !seen {
			ranked, ranks[addr] = append(ranked, addr), reach(info.Addrs[0])
		}
	}
	slices.SortStableFunc(ranked, func(a, b string) int { return ranks[b] - ranks[a] })
	return ranked
}

// isBlank matches spaces and control characters. The multiaddress parser allows them in a DNS name,
// but no such name can be dialled.
func isBlank(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }

// withID returns the text of an address that ends in id.
func withID(a ma.Multiaddr, id peer.ID) string {
	a, _ = peer.SplitAddr(a)
	return a.String() + "/p2p/" + id.String()
}

// canonicalID returns the base58 form of a peer ID. Text that is no peer ID is returned unchanged.
func canonicalID(id p2p.PeerID) p2p.PeerID {
	if decoded, err := peer.Decode(string(id)); err == nil {
		return p2p.PeerID(decoded.String())
	}
	return id
}

// Where is the address that a connected peer speaks from; the zero Addr if there is none. A peer behind
// a relay has none: the relay's network must not be banned for what the peer does.
func (n *Network) Where(tx *stm.Tx, peer p2p.PeerID) netip.Addr {
	if l := alive(tx, n.table.Get(tx).of(peer)); l != nil && !l.relayed {
		return ipOf(l.conn.RemoteMultiaddr())
	}
	return netip.Addr{}
}

func isName(a ma.Multiaddr) bool { return hasProtocol(a, ma.P_DNS, ma.P_DNS4, ma.P_DNS6, ma.P_DNSADDR) }

// ipOf is an address without its port; the zero Addr if it is a name.
func ipOf(a ma.Multiaddr) netip.Addr {
	ip, err := manet.ToIP(a)
	if err != nil {
		return netip.Addr{}
	}
	addr, _ := netip.AddrFromSlice(ip)
	return addr.Unmap()
}

// announced is Announce, parsed.
func (c HostConfig) announced() ([]ma.Multiaddr, error) {
	var addrs []ma.Multiaddr
	for _, s := range c.Announce {
		a, err := ma.NewMultiaddr(s)
		if err != nil {
			return nil, fmt.Errorf("libp2p: HostConfig.Announce: %q: %w", s, err)
		}
		if _, err := a.ValueForProtocol(ma.P_P2P); err == nil {
			return nil, fmt.Errorf("libp2p: HostConfig.Announce: %s: without a peer id", s)
		}
		if manet.IsIPUnspecified(a) {
			return nil, fmt.Errorf("libp2p: HostConfig.Announce: %s: nobody can dial that", s)
		}
		addrs = append(addrs, a)
	}
	return addrs, nil
}

// addrs says what the host tells of itself. The basic host asks it anew each time, which spares it the watch over the machine's addresses.
func (b *builder) addrs(sw *swarm.Swarm) func([]ma.Multiaddr) []ma.Multiaddr {
	announced, _ := b.cfg.announced() // checked by withDefaults
	return func([]ma.Multiaddr) []ma.Multiaddr {
		if len(announced) > 0 {
			return slices.Clone(announced)
		}
		addrs, err := sw.InterfaceListenAddresses() // libp2p looks at the interfaces once a minute at most
		if err != nil {
			addrs = sw.ListenAddresses()
		}
		addrs = slices.DeleteFunc(addrs, func(a ma.Multiaddr) bool { return manet.IsIPUnspecified(a) || manet.IsIP6LinkLocal(a) })
		slices.SortStableFunc(addrs, func(a, b ma.Multiaddr) int { return cmp.Or(reach(b)-reach(a), a.Compare(b)) })
		return addrs
	}
}

// reach is greater for an address that leads further.
func reach(a ma.Multiaddr) int {
	rank := 0
	switch {
	case manet.IsPublicAddr(a):
		rank = 8
	case !manet.IsIPLoopback(a) && !(isName(a) && manet.IsPrivateAddr(a)): // the private name is localhost
		rank = 4
	}
	if !hasProtocol(a, ma.P_CIRCUIT) {
		rank += 2
	}
	if !hasProtocol(a, ma.P_WEBTRANSPORT, ma.P_WEBRTC_DIRECT, ma.P_WEBRTC, ma.P_WS, ma.P_WSS) {
		rank++
	}
	return rank
}
