package tendermint

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// table is algorithm 1 of the paper. The rules are in the files rules_*.go by phase; their order is that in which they are tried.
func table(c settings, over bindings) rule.Table[*machine] {
	return rule.Table[*machine]{
		Name:    protocolName,
		Version: 1,
		New:     func(s *rule.Space) *machine { return newMachine(s, c) },
		Rules: []rule.Rule[*machine]{
			ruleAwake(), ruleStart(), ruleWork(), ruleReady(), ruleNextHeight(),
			ruleLatePolka(over.earlier), ruleL14(over.proposable), ruleL22(over.fresh), ruleL28(over.old), ruleL57(),
			ruleL34(), ruleL36(over.proposals), ruleL44(), ruleL61(),
			ruleL47(), ruleL49(over.everProposed), ruleL50(over.decidedIn), ruleLearn(), ruleL55(over.later), ruleL65(),
		},
	}
}

// domain returns the bindings for which a rule is tried.
type domain[B any] = func(*rule.Tx, *machine) []B

// bindings are the domains of the rules.
type bindings struct {
	proposable, fresh, old, proposals domain[said]
	earlier, everProposed             domain[roundSaid]
	decidedIn, later                  domain[Round]
}

// received takes the domains from the pool.
func received() bindings {
	return bindings{proposable, newProposals, oldProposals, proposals, proposedEarlier, everProposed, decidedIn, laterRounds}
}

// After a start, timers are set again. What was said is said again by the pool.
func ruleAwake() rule.Rule[*machine] {
	return rule.Upon("awake", func(tx *rule.Tx, m *machine) bool {
		return tx.Given("after a start", !m.awake.Get(tx))
	}, func(tx *rule.Tx, m *machine) {
		m.awake.Set(tx, true)
		if m.step.Get(tx) == propose {
			m.arm(tx, m.timeoutPropose)
		}
		m.tell(tx)
	})
}

// A height begins with its first round when there is work, or when somebody else has begun it.
func ruleStart() rule.Rule[*machine] {
	return rule.Upon("L10 start", func(tx *rule.Tx, m *machine) bool {
		return tx.Given("step = waiting", m.step.Get(tx) == waiting) &&
			tx.Given("work, or others began", m.work.Get(tx) || m.heard(tx, 0) > 0)
	}, func(tx *rule.Tx, m *machine) { m.startRound(tx, 0) })
}

func ruleWork() rule.Rule[*machine] {
	return rule.On("work", func(tx *rule.Tx, m *machine, w host.Work) bool {
		return tx.Given("of this height", Height(w.Height) == m.height.Get(tx))
	}, func(tx *rule.Tx, m *machine, _ host.Work) { m.work.Set(tx, true) })
}

// The host answers getValue().
func ruleReady() rule.Rule[*machine] {
	return rule.On("getValue", func(tx *rule.Tx, m *machine, v host.Built) bool {
		return tx.Given("of this height", Height(v.Height) == m.height.Get(tx))
	}, func(tx *rule.Tx, m *machine, v host.Built) { m.ready.Set(tx, Value(v.Body)) })
}

// Lines 52 to 54: the next height, as soon as the application has applied the decision.
func ruleNextHeight() rule.Rule[*machine] {
	return rule.On("L52 next height", func(tx *rule.Tx, m *machine, a host.Applied) bool {
		return tx.Given("of this height", Height(a.Height) == m.height.Get(tx) || a.Restored && Height(a.Height) > m.height.Get(tx)) &&
			tx.Given("decided", m.step.Get(tx) == done || a.Restored)
	}, func(tx *rule.Tx, m *machine, a host.Applied) {
		h := Height(a.Height) + 1
		m.height.Set(tx, h)
		m.round.Set(tx, 0)
		m.step.Set(tx, waiting)
		m.locked.Set(tx, choice{Round: NoRound})
		m.valid.Set(tx, choice{Round: NoRound})
		m.decided.Set(tx, Value{})
		m.told.Set(tx, false)
		m.work.Set(tx, false)
		m.ready.Set(tx, Value{})
		m.said.Floor(tx, slot{Height: h})
		m.tell(tx)
	})
}
