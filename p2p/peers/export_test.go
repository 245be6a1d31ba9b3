package peers

import (
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Owed counts the peers that are to be disconnected.
func (l *Ledger) Owed(tx *stm.Tx) int { return l.impl.(*ledger).owed.Len(tx) }

// RefusedUntil is when the peer's refusal ends.
func RefusedUntil(tx *stm.Tx, l *Ledger, peer p2p.PeerID) time.Time {
	s, _ := l.impl.(*ledger).peers.of.Get(tx).Get(string(peer))
	return s.until(RefusedAt, l.impl.(*ledger).cfg.HalfLife)
}
