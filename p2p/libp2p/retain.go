package libp2p

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/synodkit/synod/p2p"
)

// tagWeight ranks a useful peer above an entry of a DHT's routing table, which weighs 5.
const tagWeight = 50

// retained is what a Network has asked of its host's connection manager.
type retained struct {
	mu      sync.Mutex
	wanted  map[p2p.PeerID]bool // by Retain; true means protected
	applied map[peer.ID]bool    // the same, with the relays that lead to them
}

// Retain tells the host's connection manager which peers matter. Needed peers are protected from
// trimming. Useful peers are tagged, so that others are trimmed first. A relay gets the standing of
// the peers that are reached through it. Each call replaces the previous one, and the end of the
// Network removes all of its tags. Malformed peer IDs are ignored. Packages node and service call it by themselves.
//
// A host of [NewHost] has no connection manager. There needed peers get reserved places instead: see
// the package comment. Call Retain before dialling them, and keep listing them while they are away.
func (n *Network) Retain(needed, useful []p2p.PeerID) {
	wanted := map[p2p.PeerID]bool{}
	for _, id := range useful {
		wanted[canonicalID(id)] = false
	}
	var reserved []peer.ID
	for _, id := range needed {
		wanted[canonicalID(id)] = true
		if decoded, err := peer.Decode(string(id)); err == nil {
			reserved = append(reserved, decoded)
		}
	}
	n.retained.mu.Lock()
	defer n.retained.mu.Unlock()
	if n.over.Load(context.Background()) {
		wanted = nil
	}
	n.retained.wanted = wanted
	if n.reserve != nil {
		n.reserve.retain(n, reserved)
		return
	}
	n.applyTags()
}

// needs reports whether Retain has listed a peer as needed.
func (n *Network) needs(id p2p.PeerID) bool {
	n.retained.mu.Lock()
	defer n.retained.mu.Unlock()
	return n.retained.wanted[id]
}

// retag follows a change of a peer's connections: the manager forgets tags with the last
// connection, and the relay may have changed.
func (n *Network) retag(id p2p.PeerID) {
	n.retained.mu.Lock()
	defer n.retained.mu.Unlock()
	if _, ok := n.retained.wanted[id]; ok && n.reserve == nil {
		n.applyTags()
	}
}

// applyTags must be called with retained.mu held.
func (n *Network) applyTags() {
	next, links := map[peer.ID]bool{}, n.table.Load(context.Background())
	for _, name := range slices.Sorted(maps.Keys(n.retained.wanted)) {
		id, err := peer.Decode(string(name))
		if err != nil {
			continue
		}
		protect := n.retained.wanted[name]
		next[id] = next[id] || protect
		if l := links[name]; len(l) > 0 {
			if relay, ok := relayOf(l[0].conn.RemoteMultiaddr()); ok {
				next[relay] = next[relay] || protect
			}
		}
	}
	manager, tag := n.host.ConnManager(), fmt.Sprintf("synod-%p", n) // Networks may share a host
	for _, id := range slices.Sorted(maps.Keys(n.retained.applied)) {
		protect, keep := next[id]
		if !protect {
			manager.Unprotect(id, tag)
		}
		if !keep {
			manager.UntagPeer(id, tag)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(next)) {
		manager.TagPeer(id, tag, tagWeight)
		if next[id] {
			manager.Protect(id, tag)
		}
	}
	n.retained.applied = next
}
