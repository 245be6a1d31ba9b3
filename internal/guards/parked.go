package guards

import (
	"context"

	"github.com/synodkit/synod/stm"
)

// Parked are the peers that a network does not list, although its shared host is connected to them.
// Such a peer sees no reason to dial again. If it only serves, it opens no stream either, and would stay
// out for good unless mesh.Run took it back.
type Parked[ID ~string] interface {
	// Absent returns the peers that may come back. It leaves out those of the network's Disconnect.
	Absent(tx *stm.Tx) []ID
	// Excuse takes back one call of Disconnect. The peer stays out if there has been another.
	Excuse(peer ID)
	// Readmit lists an absent peer again, if it answers a probe and the network does not refuse it.
	Readmit(ctx context.Context, peer ID)
}

// Hook holds the parked peers of the transport that embeds it under an unexported alias. That transport
// gains only an unexported method, so programs see no new name.
type Hook[ID ~string] struct{ peers Parked[ID] }

// NewHook returns a hook for which [Set.Parked] returns peers.
func NewHook[ID ~string](peers Parked[ID]) Hook[ID] { return Hook[ID]{peers} }

type hooked[ID ~string] interface{ parkedPeers() Parked[ID] }

func (h Hook[ID]) parkedPeers() Parked[ID] { return h.peers }
