package mysticeti

import (
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/rule"
)

// certifies returns the leader's block for which v links to a quorum of votes (is_certificate).
func certifies(c dag.Committee, g dag.Graph, v *dag.Vertex, slot dag.Slot) dag.Ref {
	if leader, votes, _ := c.Votes(g, v, slot); votes >= c.Quorum {
		return leader
	}
	return dag.Ref{}
}

// hasVotes reports whether draft is a certificate, or a correct member has withheld its vote.
func hasVotes(c dag.Committee, g dag.Graph, draft *dag.Vertex, slot dag.Slot) bool {
	_, votes, others := c.Votes(g, draft, slot)
	return votes >= c.Quorum || others >= c.Third
}

// ruleAddBlock accepts a block (BlockManager::add_blocks). No certificate vouches for it, so the
// replica must itself hold all that it links to. The original accepts any number of rivals.
func ruleAddBlock() rule.Rule[*state] {
	return rule.For("AddBlock",
		func(tx *rule.Tx, s *state) []*dag.Vertex { return s.dag.Waiting(tx) },
		func(tx *rule.Tx, s *state, v *dag.Vertex) bool {
			return tx.Given("valid batch", !s.dag.NeedsBatch(tx, v) || s.dag.Settled(tx, v)) &&
				tx.Given("first or echoed", s.obtainable(tx, v.Ref)) &&
				tx.Given("has the history", s.dag.HasHistory(tx, v))
		},
		func(tx *rule.Tx, s *state, v *dag.Vertex) { s.dag.Accept(tx, *v) })
}

func undecided(tx *rule.Tx, s *state) []dag.Slot { return s.dag.Undecided(tx) }

// ruleDirectCommit is enough_leader_support in try_direct_decide. Every later block links to one of
// the certificates, so no anchor can skip the leader.
func ruleDirectCommit() rule.Rule[*state] {
	return rule.For("DirectCommit", undecided,
		func(tx *rule.Tx, s *state, slot dag.Slot) bool {
			return tx.Given("2f+1 certificates", s.dag.Supported(tx, slot, s.dag.Quorum))
		},
		func(tx *rule.Tx, s *state, slot dag.Slot) { s.dag.CommitDirectly(tx, slot) })
}

// ruleDirectSkip is enough_leader_blame in try_direct_decide. No certificate can exist then.
func ruleDirectSkip() rule.Rule[*state] {
	return rule.For("DirectSkip", undecided,
		func(tx *rule.Tx, s *state, slot dag.Slot) bool {
			return tx.Given("2f+1 without a vote", s.blame(tx, slot) >= s.dag.Quorum)
		},
		func(tx *rule.Tx, s *state, slot dag.Slot) { s.dag.SkipDirectly(tx, slot) })
}

func (s *state) blame(tx *rule.Tx, slot dag.Slot) uint64 {
	return s.dag.Weight(s.dag.Graph(tx).Round(slot.Round+1), func(v *dag.Vertex) bool { return v.Vote(slot).Round == 0 })
}

// ruleIndirectDecide is try_indirect_decide and decide_leader_from_anchor.
func ruleIndirectDecide() rule.Rule[*state] {
	return rule.For("IndirectDecide", undecided,
		func(tx *rule.Tx, s *state, slot dag.Slot) bool {
			_, committed := s.dag.Anchor(tx, slot)
			return tx.Given("anchor committed", committed)
		},
		func(tx *rule.Tx, s *state, slot dag.Slot) { s.dag.DecideByAnchor(tx, slot) })
}
