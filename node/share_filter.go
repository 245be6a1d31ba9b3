package node

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/stm"
)

// mayShare reports whether peer exchange passes an address on to the asker.
func (d *discovery) mayShare(tx *stm.Tx, asker p2p.PeerID, addr string) bool {
	owner := peersharing.PeerOf(addr)
	if slices.Contains(d.private, owner) {
		return false
	}
	network := guards.Of(d.cfg.Network)
	return canReach(addr, network.Where(tx, asker), network.Where(tx, owner))
}

// privatePeers returns Config.PrivatePeers as the network spells them. An ID may have several forms.
func (c *settings) privatePeers() []p2p.PeerID {
	ids := slices.Clone(c.PrivatePeers)
	if rank := guards.Of(c.Network).Ranker(); rank != nil {
		for _, id := range c.PrivatePeers {
			for _, canonical := range rank([]string{"/ip4/127.0.0.1/tcp/1/p2p/" + string(id)}) {
				ids = append(ids, peersharing.PeerOf(canonical))
			}
		}
	}
	return ids
}

// canReach reports whether an address may lead the asker to its owner, given where we see each of them.
func canReach(addr string, asker, owner netip.Addr) bool {
	switch ip := ipOfAddress(addr); {
	case !asker.IsValid():
		return true
	case asker == owner: // they share a machine or a NAT
		return true
	case ip.IsLoopback():
		return asker.IsLoopback() && (owner.IsLoopback() || !owner.IsValid())
	default:
		return !isLocal(ip) || isLocal(asker)
	}
}

// ipOfAddress returns the IP address with which a multiaddress begins, or the zero value.
func ipOfAddress(addr string) netip.Addr {
	_, rest, _ := strings.Cut(strings.TrimPrefix(addr, "/"), "/")
	host, _, _ := strings.Cut(rest, "/")
	ip, _ := netip.ParseAddr(host)
	return ip.Unmap()
}

// isLocal reports whether the internet does not route to an address.
func isLocal(ip netip.Addr) bool {
	carrierNAT := netip.MustParsePrefix("100.64.0.0/10")
	return ip.IsLoopback() || ip.IsPrivate() || ip.IsLinkLocalUnicast() || carrierNAT.Contains(ip)
}
