package mesh

import (
	"context"
	"slices"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// silentKey returns the key of a peer and a session in runner.silent.
func silentKey(peer p2p.PeerID, session Session) string {
	return session.Protocol.ID() + " " + string(peer)
}

// setSilent adds a key to runner.silent or removes it. Without Config.UnsupportedPause it does nothing.
func (r *runner) setSilent(ctx context.Context, peer p2p.PeerID, session Session, silent bool) {
	if r.UnsupportedPause == 0 {
		return
	}
	key := silentKey(peer, session)
	_ = stm.Do(ctx, func(tx *stm.Tx) error { // it does not wait
		if silent {
			r.silent.Set(tx, key, struct{}{})
		} else {
			r.silent.Delete(tx, key)
		}
		return nil
	})
}

// noteInbound ends the pauses for a peer that has opened a session, since it may have just started.
func (r *runner) noteInbound(ctx context.Context, peer p2p.PeerID) {
	for _, session := range r.Sessions {
		r.setSilent(ctx, peer, session, false)
	}
}

// pauseUnsupported waits for Config.UnsupportedPause, unless the peer opens a session or is essential.
func (r *runner) pauseUnsupported(ctx context.Context, peer p2p.PeerID, session Session) {
	if r.UnsupportedPause == 0 {
		return
	}
	timer := env.NewTimer(ctx, r.UnsupportedPause)
	defer timer.Stop()
	_ = stm.Do(ctx, func(tx *stm.Tx) error { // the caller notices the end of ctx
		_, silent := r.silent.Get(tx, silentKey(peer, session))
		essential := slices.Contains(r.dialled.Get(tx), peer)
		tx.Check(!silent || essential || timer.Fired(tx))
		return nil
	})
}
