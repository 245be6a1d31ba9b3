package simplex

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
)

// State is one replica's state in one epoch.
type State = chainrules.State

func config() chainrules.Config {
	return chainrules.Config{
		Name:     "simplex",
		Notarize: chainrules.Quorum{Pool: "notarize", Weight: consensus.TwoThirds},
		Finalize: chainrules.Quorum{Pool: "finalize", Weight: consensus.TwoThirds},
		Nullify:  chainrules.Quorum{Pool: "nullify", Weight: consensus.TwoThirds},
	}
}

// Protocol returns Simplex for package host.
func Protocol() host.Family[*State] {
	return config().Protocol(
		chainrules.Learn(), chainrules.Prune(), chainrules.Work(), chainrules.Wake(),
		chainrules.Notarization(), chainrules.Nullification(), ruleFinalize(), chainrules.Finalization(), ruleNullify(),
		chainrules.Build(), chainrules.Propose(), chainrules.Validate(), ruleNotarize(),
	)
}

// ruleNotarize votes for the leader's proposal once the application has accepted it.
func ruleNotarize() rule.Rule[*State] {
	return rule.On("notarize",
		func(tx *rule.Tx, s *State, m host.Validated) bool {
			return tx.Given("valid", s.Accepted(tx, m)) &&
				tx.Given("once", chainrules.MaySign(tx, s.Epoch, s.Notarizes, m.Token))
		},
		func(tx *rule.Tx, s *State, m host.Validated) { s.Notarizes.Say(tx, m.Token, s.Candidate.Get(tx)) })
}

// ruleNullify gives up on the current view.
func ruleNullify() rule.Rule[*State] {
	return rule.Upon("nullify",
		func(tx *rule.Tx, s *State) bool {
			return tx.Given("once", chainrules.MaySign(tx, s.Epoch, s.Nullifies, s.View.Get(tx))) &&
				tx.Given("timeout", s.Timer.Expired(tx))
		},
		func(tx *rule.Tx, s *State) { s.Nullifies.Say(tx, s.View.Get(tx), struct{}{}) })
}

// ruleFinalize promises that the replica has not nullified a notarized view, and never will.
func ruleFinalize() rule.Rule[*State] {
	return rule.For("finalize", chainrules.Notarized,
		func(tx *rule.Tx, s *State, b chainrules.Block) bool {
			return tx.Given("once", b.View > 0 && chainrules.MaySign(tx, s.Epoch, s.Finalizes, b.View)) &&
				tx.Given("has left the view", b.View < s.View.Get(tx)) &&
				tx.Given("has not nullified", chainrules.MaySign(tx, s.Epoch, s.Nullifies, b.View))
		},
		func(tx *rule.Tx, s *State, b chainrules.Block) { s.Finalizes.Say(tx, b.View, b) })
}
