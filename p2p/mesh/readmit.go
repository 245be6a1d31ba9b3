package mesh

import (
	"context"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// drop disconnects a peer that may come back, unlike one that the program disconnects from a shared host.
// If another part needs the connection, it ends only the sessions of this run.
func (r *runner) drop(peer p2p.PeerID) {
	if r.inbox.Spares(peer) {
		r.streams.reset(peer, p2p.CodeViolation)
		return
	}
	r.Network.Disconnect(peer, p2p.CodeViolation)
	if r.parked != nil {
		r.parked.Excuse(peer)
	}
}

// readmit tries to take a peer back until ctx ends. It stands in for the dials that the peer would
// make if the host had closed the connection.
func (r *runner) readmit(ctx context.Context, peer p2p.PeerID) error {
	for {
		// The pause comes first, or a peer that fails each session at once would keep us busy.
		if err := env.Sleep(ctx, retryMax); err != nil {
			return err
		}
		banned, err := stm.Query(ctx, func(tx *stm.Tx) bool { return r.banned(tx, peer) })
		if err == nil && !banned {
			r.parked.Readmit(ctx, peer)
		}
	}
}
