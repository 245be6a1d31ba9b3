package gasper

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// recoverState lets a validator attest from the sources that the last final block knows, after a restart
// of all members. Without a record of its votes it would wait for a later source, but the blocks that
// justified one are gone. A validator that rejoins a running network must wait.
func recoverState(tx *rule.Tx, s *state, r host.Recovery) error {
	if !r.Restart {
		return nil
	}
	first := r.Slot + 2
	s.signed.Set(tx, protection{Slot: first, Finality: 1}) // see protection.restartedAfter

	// A node that catches up relays the signatures in old certificates, and a validator stops if it meets
	// one of its own that it does not know.
	s.finality.Floor(tx, first)
	return nil
}
