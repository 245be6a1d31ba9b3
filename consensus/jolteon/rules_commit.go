package jolteon

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleCommit is the two-chain rule: a certified block commits its parent if that is of the round
// before (Commit, final∈). Across a gap, a conflicting block could have a higher QC than the parent.
func ruleCommit() rule.Rule[*state] {
	return rule.For("Commit", uncommitted,
		func(tx *rule.Tx, s *state, b block) bool {
			return tx.Given("parent not committed", b.ParentRound > s.committed.Get(tx).Round) &&
				tx.Given("consecutive rounds", b.consecutive())
		},
		func(tx *rule.Tx, s *state, b block) {
			path := s.branch(tx, b)
			s.commit(tx, path, len(path)-1, s.vote.Cite(b.Round, b))
		})
}

// ruleCommitOrdered commits a block without waiting for its child (process_order_vote_msg in AIP-89).
func ruleCommitOrdered() rule.Rule[*state] {
	return rule.For("CommitOrdered", uncommitted,
		func(tx *rule.Tx, s *state, b block) bool {
			return tx.Given("2f+1 order votes", s.orderVotes.Weight(tx, b.Round, b) >= s.quorum)
		},
		func(tx *rule.Tx, s *state, b block) {
			path := s.branch(tx, b)
			s.commit(tx, path, len(path), s.orderVote.Cite(b.Round, b))
		})
}

// uncommitted returns the certified blocks that lead to the highest QC.
func uncommitted(tx *rule.Tx, s *state) []block { return s.branch(tx, s.high.Get(tx)) }

// commit decides the first n blocks of a path, whose last block the quorum has signed.
func (s *state) commit(tx *rule.Tx, path []block, n int, quorum host.Citation) {
	for i := range n {
		tx.Early(rule.Host, s.proofs.Decision(path[i:], quorum))
		s.committed.Set(tx, path[i])
	}
}

// ruleLearn is Commit for a decision that the host has verified: after a restart, in catch-up or
// from a checkpoint. The header is all that the replica needs to take part from there.
func ruleLearn() rule.Rule[*state] {
	return rule.On("Learn",
		func(tx *rule.Tx, s *state, m host.Learned) bool {
			return tx.Given("not committed", m.Height > s.committed.Get(tx).Height)
		},
		func(tx *rule.Tx, s *state, m host.Learned) {
			if path, err := s.proofs.Path(m.Decide); err == nil {
				s.committed.Set(tx, path[0])
				s.lock(tx, path[0])
			}
		})
}

// rulePrune forgets the votes below a block that is in the host's log. The specification has no
// such rule: its db only grows.
func rulePrune() rule.Rule[*state] {
	return rule.On("Prune",
		func(*rule.Tx, *state, host.Applied) bool { return true },
		func(tx *rule.Tx, s *state, m host.Applied) {
			path := chainrules.Ancestry(tx, s.committed.Get(tx), s.parent, func(b block) bool { return b.Height <= m.Height })
			if path != nil && path[0].Round > 0 {
				s.votes.Floor(tx, path[0].Round)
				s.orderVotes.Floor(tx, path[0].Round)
			}
		})
}
