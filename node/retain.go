package node

import (
	"context"
	"slices"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// retainer is a Network whose host closes surplus connections unless it is told which ones matter.
type retainer interface {
	Retain(needed, useful []p2p.PeerID)
}

// retain keeps the network informed of the peers that matter, until ctx ends.
func (d *discovery) retain(ctx context.Context, network retainer) error {
	var last valuedPeers
	for {
		next, err := stm.Query(ctx, func(tx *stm.Tx) valuedPeers {
			v := d.valued(tx)
			tx.Check(!slices.Equal(v.needed, last.needed) || !slices.Equal(v.useful, last.useful))
			return v
		})
		if err != nil {
			network.Retain(nil, nil)
			return err
		}
		network.Retain(next.needed, next.useful)
		last = next
	}
}

type valuedPeers struct{ needed, useful []p2p.PeerID }

// valued returns the peers to protect and those to prefer. The configuration bounds the protected ones:
// without Targets.Active anybody can become active, and must not escape the host's limits that way.
func (d *discovery) valued(tx *stm.Tx) (v valuedPeers) {
	for _, p := range d.governor.Peers(tx) {
		_, member := d.members.keyOf(tx, p.ID)
		switch {
		case p.Root, p.Connected && (member || p.Dialled || p.Active && d.cfg.Targets.Active > 0):
			v.needed = append(v.needed, p.ID)
		case p.Connected:
			v.useful = append(v.useful, p.ID)
		}
	}
	return v
}
