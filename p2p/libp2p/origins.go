package libp2p

import (
	"context"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Origins returns the IP addresses from which needed peers have connected to a host of [NewHost], in
// the form /ip4/192.0.2.1/p2p/ID. It leaves out loopback. Give them to [Network.Expect] after a restart.
func (n *Network) Origins(tx *stm.Tx) []string {
	if n.reserve == nil {
		return nil
	}
	return slices.Clone(n.reserve.origins.Get(tx))
}

// Expect makes the peers in an earlier result of [Network.Origins] needed, and reserves their places as
// if they had just come from there. Each call replaces the previous one. Malformed entries are ignored.
func (n *Network) Expect(origins []string) {
	r := n.reserve
	if r == nil {
		return
	}
	var parsed []*peer.AddrInfo
	var ids []p2p.PeerID
	for _, origin := range origins {
		if info, err := peer.AddrInfoFromString(origin); err == nil && len(info.Addrs) > 0 {
			parsed = append(parsed, info)
			ids = append(ids, p2p.PeerID(info.ID.String()))
		}
	}
	n.RetainFor("libp2p.Expect", ids, nil)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, info := range parsed {
		if known := r.needed[info.ID]; known != nil {
			known.add(ipOf(info.Addrs[0]), network.DirInbound)
		}
	}
	r.publishOrigins()
}

// publishOrigins must be called with r.mu held.
func (r *reserve) publishOrigins() {
	var origins []string
	for _, id := range slices.Sorted(maps.Keys(r.needed)) {
		for _, at := range r.needed[id].authenticated {
			if a, err := manet.FromIP(at.AsSlice()); err == nil && !at.IsLoopback() {
				origins = append(origins, withID(a, id))
			}
		}
	}
	if ctx := context.Background(); !slices.Equal(origins, r.origins.Load(ctx)) {
		r.origins.Store(ctx, origins)
	}
}
