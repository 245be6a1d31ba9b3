package jolteon

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// recoverState gives up on the rounds in the last proof, after a restart of all members. That proof may
// hold votes for a descendant whose payload is gone. A member must neither vote in that round again nor
// lock on its QC, so it forgets those votes and reports the committed block in a timeout. The block of
// a decision that is not applied yet may be gone too, so the member does not lock on that either.
func recoverState(tx *rule.Tx, s *state, r host.Recovery) error {
	if !r.Restart || len(r.Proof) == 0 {
		return nil
	}
	path, err := decodePath(r.Proof)
	applied := r.Height <= s.epoch.Applied
	if err != nil || len(path) == 0 || len(path) == 1 && applied {
		return err
	}
	last := path[len(path)-1].Round
	if applied {
		s.high.Set(tx, path[0])
	}
	s.round.Set(tx, last)
	s.votes.Floor(tx, last+1)
	s.orderVotes.Floor(tx, last+1)
	s.timeOut(tx, last)
	return nil
}
