package chainrules

import (
	"fmt"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// recoverHook returns the host.Family.Recover for a state that embeds [State], and otherwise nil.
func recoverHook[P any]() func(*rule.Tx, P, host.Recovery) error {
	type embedding interface {
		skipLostViews(*rule.Tx, host.Recovery) error
	}
	if _, ok := any(*new(P)).(embedding); !ok {
		return nil
	}
	return func(tx *rule.Tx, state P, r host.Recovery) error { return any(state).(embedding).skipLostViews(tx, r) }
}

// skipLostViews runs after a restore of all members. The last proof may hold votes for a block that is
// lost. Every member nullifies the views up to that block's, so that none votes in them again.
func (s *State) skipLostViews(tx *rule.Tx, r host.Recovery) error {
	if !r.Restart || len(r.Proof) == 0 {
		return nil
	}
	decoded, err := s.protocol.proofs.codec.Decode(r.Proof)
	if err != nil {
		return fmt.Errorf("chainrules: the proof of height %d: %w", r.Height, err)
	}
	for _, b := range decoded.([]Block) {
		if b.Height <= s.Epoch.Applied {
			continue
		}
		for view := b.ParentView + 1; view <= b.View; view++ {
			s.Nullifies.Say(tx, view, struct{}{})
		}
		s.View.Set(tx, b.View+1)
		if s.Notarizes == s.Finalizes { // the old votes would notarize the lost block
			s.Notarizes.Floor(tx, b.View+1)
		}
	}
	return nil
}

// mayBeLost does for a replica without a vote what the floor of skipLostViews does for a member. It has
// the votes for a lost block from the proof of its parent, but never the proposal. If it has only
// missed that, it learns the decision from its peers.
func (s *State) mayBeLost(tx *rule.Tx, b Block) bool {
	return !s.Epoch.Voting() && s.Notarizes == s.Finalizes && !s.Proposals.Has(tx, s.Leader(b.View), b.View, b)
}
