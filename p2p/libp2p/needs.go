package libp2p

import "github.com/synodkit/synod/p2p"

// Needs reports whether a peer is among the needed ones of [Network.Retain] or [Network.RetainFor].
// A request.Endpoint exempts such a peer from its limit for public peers.
func (n *Network) Needs(id p2p.PeerID) bool { return n.needs(id) }
