package snowman

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// accept stores a tree, and signs the uncertified blocks that lead to its new root. A height has been
// signed before only if a certificate has since overruled this member.
func (s *state) accept(tx *rule.Tx, t *Tree, ids ...chain.Hash) {
	s.setTree(tx, t)
	for i, id := range ids {
		height, recent := t.root.Height-uint64(len(ids)-1-i), s.accepted.Get(tx)
		s.accepted.Set(tx, append(slices.Clip(recent[max(len(recent)-depthMax, 0):]), id))
		if _, signed := s.acceptances.Own(tx, height); !signed && height > s.decided.Get(tx) {
			s.acceptances.Say(tx, height, id)
		}
	}
}

// ruleFollow accepts what a correct member has accepted. The original takes the word of others only
// while it bootstraps (Bootstrapper.Accepted).
func ruleFollow() rule.Rule[*state] {
	return rule.For("Follow",
		func(tx *rule.Tx, s *state) []block { return s.branches.Get(tx).blocks },
		func(tx *rule.Tx, s *state, b block) bool {
			return tx.Given("parent accepted", b.Parent == s.branches.Get(tx).root.ID) &&
				tx.Given("f+1 acceptances", s.acceptances.Weight(tx, b.Height, b.ID) >= s.third)
		},
		func(tx *rule.Tx, s *state, b block) {
			t := s.tree(tx)
			t.accept(b.Height, b.ID)
			s.accept(tx, t, b.ID)
		}).Ensures("a correct member has accepted the next block", followsCorrectMember)
}

// ruleCertify hands a block to the application (Block.Accept), once there is a proof for others.
func ruleCertify() rule.Rule[*state] {
	return rule.For("Certify",
		func(tx *rule.Tx, s *state) []chain.Hash {
			return s.acceptances.Quorums(tx, s.decided.Get(tx)+1, s.third)
		},
		func(tx *rule.Tx, s *state, id chain.Hash) bool {
			return tx.Given("2f+1 acceptances", s.acceptances.Weight(tx, s.decided.Get(tx)+1, id) >= s.twoThirds)
		},
		func(tx *rule.Tx, s *state, id chain.Hash) {
			height := s.decided.Get(tx) + 1
			s.adopt(tx, height, id)
			tx.Early(rule.Host, host.Decide{Height: height, Bodies: []chain.Hash{id}, Cites: []host.Citation{s.acceptance.Cite(height, id)}})
		})
}

// ruleLearn takes a decision that the host has fetched or restored (Bootstrapper.Ancestors).
func ruleLearn() rule.Rule[*state] {
	return rule.On("Learn",
		func(tx *rule.Tx, s *state, m host.Learned) bool {
			return tx.Given("not outdated", m.Height >= s.decided.Get(tx))
		},
		func(tx *rule.Tx, s *state, m host.Learned) { s.adopt(tx, m.Height, m.Bodies[0]) })
}

// adopt puts a certified block on the accepted chain, whatever this member's polls have said.
func (s *state) adopt(tx *rule.Tx, height uint64, id chain.Hash) {
	s.decided.Set(tx, height)
	t := s.tree(tx)
	if own := s.chainFrom(tx, height); height <= t.root.Height && (len(own) == 0 || own[0] == id) {
		return
	}
	if height != t.root.Height+1 {
		s.accepted.Set(tx, nil)
	}
	t.accept(height, id)
	s.accept(tx, t, id)
}

// ruleApplied forgets the messages of a height that is in the host's log. It has no counterpart.
func ruleApplied() rule.Rule[*state] {
	return rule.On("Applied",
		func(*rule.Tx, *state, host.Applied) bool { return true },
		func(tx *rule.Tx, s *state, m host.Applied) {
			s.applied.Set(tx, m.Height)
			s.relaxTimeout(tx, m.Height)
			s.proposals.Floor(tx, proposalSlot{Height: m.Height + 1})
			s.acceptances.Floor(tx, m.Height+1)
		}).Keep()
}
