package governor

import (
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Dialled returns Peer.Dialled for one peer, or false if that is unknown.
func (g *Governor) Dialled(tx *stm.Tx, peer p2p.PeerID) bool {
	p, _ := g.book.Get(tx).peers.Get(peer)
	return p.Dialled
}
