package libp2p

import (
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/control"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/synodkit/synod/p2p"
)

// gater keeps refused peers out: they are not dialled, and dropped once they have proven who they are; at refused addresses, before that.
type gater struct{ reserve *reserve }

var _ connmgr.ConnectionGater = gater{}

func (g gater) allow(id peer.ID) bool { return !g.reserve.cfg.Refuse(p2p.PeerID(id.String())) }

// InterceptPeerDial implements connmgr.ConnectionGater.
func (g gater) InterceptPeerDial(id peer.ID) bool { return g.allow(id) }

// InterceptAddrDial implements connmgr.ConnectionGater.
func (g gater) InterceptAddrDial(id peer.ID, a ma.Multiaddr) bool {
	return !g.reserve.cfg.RefuseFrom(ipOf(a)) || g.reserve.needs(id)
}

// InterceptAccept implements connmgr.ConnectionGater: nobody is known yet, but for where they are.
func (g gater) InterceptAccept(c network.ConnMultiaddrs) bool {
	return !g.reserve.refusesFrom(ipOf(c.RemoteMultiaddr()))
}

// InterceptSecured implements connmgr.ConnectionGater.
func (g gater) InterceptSecured(_ network.Direction, id peer.ID, _ network.ConnMultiaddrs) bool {
	return g.allow(id)
}

// InterceptUpgraded implements connmgr.ConnectionGater.
func (g gater) InterceptUpgraded(c network.Conn) (bool, control.DisconnectReason) {
	return g.allow(c.RemotePeer()), 0
}
