package chainrules

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Finalization returns the rule "finalization", which decides a notarized block with a Finalize
// quorum, and its ancestors.
func Finalization() rule.Rule[*State] {
	return rule.For("finalization", Notarized,
		func(tx *rule.Tx, s *State, b Block) bool {
			return tx.Given("quorum", s.Finalizes.Weight(tx, b.View, b) >= s.FinalizeQuorum) &&
				tx.Given("extends the final block", s.Path(tx, b) != nil && !s.mayBeLost(tx, b))
		},
		func(tx *rule.Tx, s *State, b Block) { s.Decide(tx, b, s.protocol.finalize.Cite(b.View, b)) })
}

// Decide decides the Path of b, citing votes for b. To cite anything but a Finalize quorum, also
// replace the protocol's VerifyDecision.
func (s *State) Decide(tx *rule.Tx, b Block, cites ...host.Citation) {
	for path := s.Path(tx, b); len(path) > 0; path = path[1:] {
		tx.Send(rule.Host, s.protocol.proofs.Decision(path, cites...))
	}
	s.Final.Set(tx, b)
}

// Learn returns the rule "learned", which adopts a decision from the host's log or from a peer.
func Learn() rule.Rule[*State] {
	return rule.On("learned",
		func(*rule.Tx, *State, host.Learned) bool { return true },
		func(tx *rule.Tx, s *State, m host.Learned) {
			if path, err := s.protocol.proofs.Path(m.Decide); err == nil && m.Height > s.Final.Get(tx).Height {
				s.Final.Set(tx, path[0])
			}
		})
}

// Prune returns the rule "applied", which forgets the views before an applied block. After a start
// it also enters the stored view.
func Prune() rule.Rule[*State] {
	return rule.On("applied",
		func(*rule.Tx, *State, host.Applied) bool { return true },
		func(tx *rule.Tx, s *State, m host.Applied) {
			if m.Restored {
				s.Enter(tx, s.View.Get(tx), true)
			}
			path := Ancestry(tx, s.Final.Get(tx), s.Parent, func(b Block) bool { return b.Height <= m.Height })
			if path == nil || path[0].View == 0 {
				return
			}
			for _, floor := range s.floors {
				floor(tx, min(path[0].View, s.View.Get(tx))) // nothing can be sent below a floor
			}
		})
}
