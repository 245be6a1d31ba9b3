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
	byOwner map[string]map[p2p.PeerID]bool // true means protected
	wanted  map[p2p.PeerID]bool            // by any owner; immutable
	applied map[peer.ID]bool               // the same, with the relays that lead to them
}

// Retain tells the host's connection manager which peers matter. Needed peers are protected from
// trimming. Useful peers are tagged, so that others are trimmed first. A relay gets the standing of
// the peers that are reached through it. Each call replaces the previous one, and the end of the
// Network removes all of its tags. Malformed peer IDs are ignored. Nodes and mesh.Run list their own peers by themselves.
//
// A host of [NewHost] has no connection manager. There needed peers get reserved places instead: see
// the package comment. Call Retain before dialling them, and keep listing them while they are away.
func (n *Network) Retain(needed, useful []p2p.PeerID) { n.RetainFor("", needed, useful) }

// RetainFor is like Retain, but replaces only the previous call for the same owner. A peer has the best
// standing that any owner gives it. The owner of Retain is "".
func (n *Network) RetainFor(owner string, needed, useful []p2p.PeerID) {
	listed := map[p2p.PeerID]bool{}
	for _, id := range useful {
		listed[canonicalID(id)] = false
	}
	for _, id := range needed {
		listed[canonicalID(id)] = true
	}
	for _, id := range n.replaceRetained(owner, listed) {
		for _, l := range n.table.Load(context.Background())[id] {
			n.makeRoom(l) // it now counts as public, and must not keep a spare place
		}
	}
}

// replaceRetained applies an owner's list, and returns the peers that are no longer needed.
func (n *Network) replaceRetained(owner string, listed map[p2p.PeerID]bool) (demoted []p2p.PeerID) {
	n.retained.mu.Lock()
	defer n.retained.mu.Unlock()
	before := n.retained.wanted
	n.retained.set(owner, listed)
	if n.over.Load(context.Background()) {
		n.retained.wanted = nil
	}
	if n.reserve == nil {
		n.applyTags()
		return nil
	}
	var reserved []peer.ID
	for _, id := range neededOf(n.retained.wanted) {
		if decoded, err := peer.Decode(string(id)); err == nil {
			reserved = append(reserved, decoded)
		}
	}
	n.reserve.retain(n, reserved)
	return slices.DeleteFunc(neededOf(before), func(id p2p.PeerID) bool { return n.retained.wanted[id] })
}

// set must be called with r.mu held.
func (r *retained) set(owner string, listed map[p2p.PeerID]bool) {
	if r.byOwner == nil {
		r.byOwner = map[string]map[p2p.PeerID]bool{}
	}
	r.byOwner[owner] = listed
	if len(listed) == 0 {
		delete(r.byOwner, owner)
	}
	r.wanted = map[p2p.PeerID]bool{}
	for list := range maps.Values(r.byOwner) {
		for id, needed := range maps.All(list) {
			r.wanted[id] = r.wanted[id] || needed
		}
	}
}

func neededOf(wanted map[p2p.PeerID]bool) []p2p.PeerID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(id p2p.PeerID) bool { return !wanted[id] })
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
