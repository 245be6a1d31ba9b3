package libp2p

import (
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	ma "github.com/multiformats/go-multiaddr"
)

// addressBook is the peerstore of [NewHost]. The swarm dials all addresses that its peerstore has for a
// peer, QUIC first, and identify adds those that the peer announces. So while Connect dials a peer, the
// book shows only the addresses that Connect was given. The gater could not do that: it sees addresses
// after their names are resolved, and is also asked by CanDial.
type addressBook struct {
	fullPeerstore

	mu    sync.Mutex
	given map[peer.ID][]ma.Multiaddr // one for each dial under way
}

// fullPeerstore is what libp2p's peerstore offers. Protocols such as gossipsub look for the second part.
type fullPeerstore interface {
	peerstore.Peerstore
	peerstore.CertifiedAddrBook
}

// Addrs implements peerstore.AddrBook.
func (b *addressBook) Addrs(id peer.ID) []ma.Multiaddr {
	b.mu.Lock()
	given := slices.Clone(b.given[id])
	b.mu.Unlock()
	if len(given) > 0 {
		return given
	}
	return b.fullPeerstore.Addrs(id)
}

// restrict hides a peer's other addresses until release is called, except those of other calls.
func (b *addressBook) restrict(id peer.ID, addr ma.Multiaddr) (release func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.given[id] = append(b.given[id], addr)
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		i := slices.IndexFunc(b.given[id], addr.Equal)
		b.given[id] = slices.Delete(b.given[id], i, i+1)
		if len(b.given[id]) == 0 {
			delete(b.given, id)
		}
	}
}
