package rejoin

import (
	"context"

	"github.com/synodkit/synod/stm"
)

// Peers are those that a network does not list, although its host is connected to them. ID is p2p.PeerID.
type Peers[ID ~string] interface {
	// Absent returns the peers that may come back. It leaves out those of the network's Disconnect.
	Absent(tx *stm.Tx) []ID
	// Excuse takes back one call of Disconnect. The peer stays out if there has been another.
	Excuse(peer ID)
	// Readmit lists an absent peer again, if it answers a probe and the network does not refuse it.
	Readmit(ctx context.Context, peer ID)
}

// Hook holds the Peers of the network that embeds it.
type Hook[ID ~string] struct{ peers Peers[ID] }

// NewHook returns a hook for which [Of] returns peers.
func NewHook[ID ~string](peers Peers[ID]) Hook[ID] { return Hook[ID]{peers} }

func (h Hook[ID]) rejoinPeers() Peers[ID] { return h.peers }

// Of returns the Peers of a network, or nil if it has no hook.
func Of[ID ~string](network any) Peers[ID] {
	hooked, ok := network.(interface{ rejoinPeers() Peers[ID] })
	if !ok {
		return nil
	}
	return hooked.rejoinPeers()
}
