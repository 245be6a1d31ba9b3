package node

import (
	"context"
	"maps"
	"slices"

	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/stm"
)

// retainOwner is the name under which a node lists its peers, beside those of its program.
const retainOwner = "node"

// reservesPlaces reports whether the network exempts needed peers from its limits and bans.
func (c *settings) reservesPlaces() bool { return guards.Of(c.Network).Reserves() }

// retainConfigured reserves places for the peers of Config.Dial. It must precede the first dial.
func (c *settings) retainConfigured() {
	if !c.reservesPlaces() {
		return
	}
	var configured []p2p.PeerID
	for _, addr := range c.Dial {
		configured = append(configured, peersharing.PeerOf(addr))
	}
	guards.Of(c.Network).RetainFor(retainOwner, configured, nil)
}

// retain keeps the network informed of the peers that matter, until ctx ends.
func (d *discovery) retain(ctx context.Context) error {
	network := guards.Of(d.cfg.Network)
	var last valuedPeers
	for {
		next, err := stm.Query(ctx, func(tx *stm.Tx) valuedPeers {
			v := d.valued(tx)
			tx.Check(!slices.Equal(v.needed, last.needed) || !slices.Equal(v.useful, last.useful))
			return v
		})
		if err != nil {
			network.RetainFor(retainOwner, nil, nil)
			return err
		}
		network.RetainFor(retainOwner, next.needed, next.useful)
		last = next
	}
}

type valuedPeers struct{ needed, useful []p2p.PeerID }

// valued returns the peers to protect and those to prefer. The configuration bounds the protected ones:
// without Targets.Active anybody can become active, and must not escape the host's limits that way.
// Validators stay needed while they are away. Public peers never get reserved places.
func (d *discovery) valued(tx *stm.Tx) (v valuedPeers) {
	v.needed = slices.Concat(slices.Sorted(maps.Keys(d.members.peers.Get(tx))), slices.Sorted(maps.Keys(d.members.bonded.Get(tx))))
	v.needed = append(v.needed, d.private...)
	for _, p := range d.governor.Peers(tx) {
		_, member := d.members.keyOf(tx, p.ID)
		chosen := p.Connected && (p.Dialled || p.Active && d.cfg.Targets.Active > 0)
		switch {
		case member, slices.Contains(d.private, p.ID): // listed already
		case p.Root, chosen && !d.cfg.reservesPlaces():
			v.needed = append(v.needed, p.ID)
		case p.Connected:
			v.useful = append(v.useful, p.ID)
		}
	}
	return v
}
