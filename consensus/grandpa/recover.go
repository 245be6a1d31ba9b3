package grandpa

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// recoverState puts a voter into the round after the last justification, after a restart of all members.
// A voter votes only after a completable round, whose votes are gone; a quorum of precommits for the
// final block makes a new one. Older precommits are ignored, since their blocks may be gone too.
// After a change of voters or a forced decision, the voters begin in round 1.
func recoverState(tx *rule.Tx, s *state, r host.Recovery) error {
	if last := roundOf(host.Decide{Proof: r.Proof}); r.Restart && last > 0 {
		s.round.Set(tx, last+1)
		s.precommits.Floor(tx, last+1)
		s.precommits.Say(tx, last+1, branch{After: r.Height})
	}
	return nil
}
