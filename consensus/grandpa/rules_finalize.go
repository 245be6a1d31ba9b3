package grandpa

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleFinalize finalizes the ghost of any round's precommits (Attempt-To-Finalize-At-Round). Those that
// were forgotten in this turn are still visible, but the host could make no justification of them.
func ruleFinalize() rule.Rule[*state] {
	return rule.For("Finalize", precommitted,
		func(tx *rule.Tx, s *state, b finalBlock) bool {
			return tx.Given("a quorum of precommits", s.count(tx, s.precommits, b.Round).support(pathOf(b.Body)) >= s.quorum) &&
				tx.Given("precommits kept", b.Round >= s.oldestKept.Get(tx))
		},
		func(tx *rule.Tx, s *state, b finalBlock) {
			d := host.Decide{Height: b.Height, Bodies: []chain.Hash{b.Body}, Proof: proofOf(b.Round)}
			var cited []branch
			for voter := range rule.Peer(s.epoch.Members.Len()) {
				for _, vote := range s.precommits.By(tx, voter, b.Round) {
					if !slices.Contains(cited, vote) {
						cited, d.Cites = append(cited, vote), append(d.Cites, s.precommit.Cite(b.Round, vote))
					}
				}
			}
			s.final.Set(tx, b)
			s.unapplied.Set(tx, append(slices.Clip(s.unapplied.Get(tx)), b))
			tx.Early(rule.Host, d)
		})
}

// precommitted returns the children of the final block that have a precommit, with its round.
func precommitted(tx *rule.Tx, s *state) (blocks []finalBlock) {
	for _, round := range s.precommits.Slots(tx) {
		for _, child := range s.count(tx, s.precommits, round).children("") {
			blocks = append(blocks, finalBlock{s.final.Get(tx).Height + 1, round, child.last()})
		}
	}
	return blocks
}

// ruleLearn takes a block that the host has a justification for, or has been forced to finalize (the
// definition Finalized). Rounds before that of the justification are over.
func ruleLearn() rule.Rule[*state] {
	return rule.On("Learn",
		func(tx *rule.Tx, s *state, m host.Learned) bool {
			return tx.Given("not final", m.Height > s.final.Get(tx).Height)
		},
		func(tx *rule.Tx, s *state, m host.Learned) {
			round := roundOf(m.Decide)
			s.final.Set(tx, finalBlock{m.Height, max(round, s.final.Get(tx).Round), m.Bodies[0]})
			if round > s.round.Get(tx) {
				s.enter(tx, round)
			}
		})
}

// rulePrune releases the precommits of a justification that the host has stored. The specification
// has no such rule.
func rulePrune() rule.Rule[*state] {
	return rule.On("Prune",
		func(*rule.Tx, *state, host.Applied) bool { return true },
		func(tx *rule.Tx, s *state, m host.Applied) {
			s.unapplied.Set(tx, slices.DeleteFunc(slices.Clone(s.unapplied.Get(tx)), func(b finalBlock) bool { return b.Height <= m.Height }))
		})
}

func (s *state) forgetPrecommits(tx *rule.Tx) {
	floor := s.round.Get(tx) - 1
	for _, b := range s.unapplied.Get(tx) {
		floor = min(floor, b.Round)
	}
	s.precommits.Floor(tx, floor)
	s.oldestKept.Set(tx, max(floor, s.oldestKept.Get(tx)))
}
