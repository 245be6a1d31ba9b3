package grandpa

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// These rules supply the best chain, which the specification takes from the block producer. Safety
// needs only that its blocks are valid.

// deadlockRounds is after how many fruitless rounds voters follow the primary's chain. Producers that
// have stopped on rival chains of equal rank would otherwise never see a block finalized again.
const deadlockRounds = 4

// ruleSelect follows the producer.
func ruleSelect() rule.Rule[*state] {
	return rule.On("Select",
		func(*rule.Tx, *state, host.Selected) bool { return true },
		func(tx *rule.Tx, s *state, m host.Selected) { s.head.Set(tx, branch{m.First - 1, pathOf(m.Bodies...)}) })
}

// ruleSuggest offers the primary's chain to voters that cannot agree.
func ruleSuggest() rule.Rule[*state] {
	return rule.Upon("Suggest",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("deadlocked", s.fruitless(tx) >= deadlockRounds) &&
				tx.Given("owed", s.maySuggest(tx) && s.bestChain(tx) != "")
		},
		func(tx *rule.Tx, s *state) { s.suggestions.Say(tx, s.round.Get(tx), s.branchOf(tx, s.bestChain(tx))) })
}

func (s *state) maySuggest(tx *rule.Tx) bool {
	return s.primary(tx) == s.epoch.Self && !s.signed(tx, s.suggestions) && s.previous.Get(tx).Completable
}

// suggested returns the primary's chain, if the replica is to follow it.
func (s *state) suggested(tx *rule.Tx) path {
	if s.standalone || s.fruitless(tx) >= deadlockRounds {
		if all := s.suggestions.By(tx, s.primary(tx), s.round.Get(tx)); len(all) > 0 {
			return s.pathTo(tx, all[0])
		}
	}
	return ""
}

// adopted reports whether the suggested chain has become the best one.
func (s *state) adopted(tx *rule.Tx) bool {
	head := s.pathTo(tx, s.head.Get(tx))
	return head != "" && head == s.suggested(tx)
}

// ruleValidate has the suggested blocks validated, one at a time: the host would fetch any ancestors
// of a block whose parent is not known to be valid.
func ruleValidate() rule.Rule[*state] {
	return rule.For("Validate", unvalidated,
		func(tx *rule.Tx, s *state, b branch) bool {
			return tx.Given("not asked", b.height() > s.checking.Get(tx).height())
		},
		func(tx *rule.Tx, s *state, b branch) {
			s.checking.Set(tx, b)
			parent := b.Path.prefix(b.Path.len() - 1).last()
			tx.Early(rule.Host, host.Validate{Token: s.token(tx), Height: b.height(), Body: b.Path.last(), Parent: parent})
		})
}

// unvalidated returns the first suggested block that is not on the best chain.
func unvalidated(tx *rule.Tx, s *state) []branch {
	suggested, head := s.suggested(tx), s.pathTo(tx, s.head.Get(tx))
	for n := 1; n <= suggested.len(); n++ {
		if !head.extends(suggested.prefix(n)) {
			return []branch{s.branchOf(tx, suggested.prefix(n))}
		}
	}
	return nil
}

// token tells validations apart. There is at most one for each round and height.
func (s *state) token(tx *rule.Tx) uint64 {
	return s.round.Get(tx)<<16 | s.checking.Get(tx).height()&0xffff
}

// ruleAdopt makes a valid suggested block the head.
func ruleAdopt() rule.Rule[*state] {
	return rule.On("Adopt",
		func(tx *rule.Tx, s *state, m host.Validated) bool {
			return tx.Given("awaited", m.Token == s.token(tx)) && tx.Given("valid", m.Valid)
		},
		func(tx *rule.Tx, s *state, _ host.Validated) { s.head.Set(tx, s.checking.Get(tx)) })
}

// ruleWork starts a round without a producer.
func ruleWork() rule.Rule[*state] {
	return rule.On("Work",
		func(tx *rule.Tx, s *state, _ host.Work) bool { return tx.Given("idle", !s.prevoteTimer.Armed(tx)) },
		func(tx *rule.Tx, s *state, _ host.Work) { s.wake(tx) })
}

// ruleBuild lets the primary extend its best chain, or replace the head of one that is too long.
func ruleBuild() rule.Rule[*state] {
	return rule.Upon("Build",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("owed", s.maySuggest(tx) && s.prevoteTimer.Armed(tx) && s.building.Get(tx).Round != s.round.Get(tx))
		},
		func(tx *rule.Tx, s *state) {
			best := s.bestChain(tx)
			d := draft{s.round.Get(tx), s.branchOf(tx, best.prefix(min(best.len(), host.BranchMax-1)))}
			s.building.Set(tx, d)
			tx.Early(rule.Host, host.Build{Token: d.Round, Height: d.Parent.height() + 1, Parent: d.Parent.Path.last()})
		})
}

// ruleBuilt suggests the new block.
func ruleBuilt() rule.Rule[*state] {
	return rule.On("Built",
		func(tx *rule.Tx, s *state, m host.Built) bool { return tx.Given("awaited", m.Token == s.round.Get(tx)) },
		func(tx *rule.Tx, s *state, m host.Built) {
			b := s.building.Get(tx).Parent
			b.Path += pathOf(m.Body)
			s.head.Set(tx, b)
			s.suggestions.Say(tx, m.Token, b)
		})
}
