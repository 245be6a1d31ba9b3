package grandpa

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Protocol returns the gadget. Its name is "grandpa", and its application must be a host.Producer.
//
//go:noinline
func Protocol() host.Family[*State] { return opaque.Family[State](newProtocol(false).family()) }

// protocol is what all replicas and epochs share. It is immutable.
type protocol struct {
	messages

	// standalone lets each round's primary build a block, in place of a producer. The voting rules
	// can then be verified with any application.
	standalone bool
}

func newProtocol(standalone bool) *protocol { return &protocol{newMessages(), standalone} }

func (p *protocol) family() host.Family[*state] {
	return host.Family[*state]{
		Name:           "grandpa",
		Traits:         host.Traits{Byzantine: true, Rotates: true, Forks: true, Gadget: !p.standalone, Version: 2, StrictFrom: 2, ReadyFor: 2},
		Facts:          []host.Kind{p.prevote, p.precommit, p.hint, p.suggestion},
		Table:          p.table,
		VerifyDecision: p.verifyDecision,
		Recover:        recoverState,
	}
}

// table lists the votes before the end of a round. A voter that left a round without voting would
// let Byzantine voters complete every round without finalizing anything.
func (p *protocol) table(e host.Epoch) rule.Table[*state] {
	source := []rule.Rule[*state]{ruleSelect(), ruleSuggest()}
	if p.standalone {
		source = []rule.Rule[*state]{ruleWork(), ruleBuild(), ruleBuilt()}
	}
	rules := append([]rule.Rule[*state]{ruleLearn(), ruleInitiate(), rulePrune(), ruleFinalize(), ruleEstimate(), ruleWake()}, source...)
	rules = append(rules, ruleValidate(), ruleAdopt(), ruleHint(), rulePrevote(), rulePrecommit(), ruleNextRound(), ruleCatchUp())
	return rule.Table[*state]{Name: "grandpa", Rules: rules, New: func(space *rule.Space) *state { return newState(space, p, e) }}
}
