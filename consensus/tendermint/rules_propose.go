package tendermint

import "github.com/synodkit/synod/consensus/rule"

// proposable is the domain of L14, lines 15 to 18: validValue if there is one, else what getValue() gave.
func proposable(tx *rule.Tx, m *machine) []said {
	v := m.valid.Get(tx)
	switch {
	case !v.none():
		return []said{{v.Value, v.Round, false}}
	case m.ready.Get(tx) != Value{}:
		return []said{{m.ready.Get(tx), NoRound, false}}
	}
	return nil
}

// Lines 14 to 19.
func ruleL14(over domain[said]) rule.Rule[*machine] {
	return rule.For("L14 propose", over, func(tx *rule.Tx, m *machine, _ said) bool {
		return tx.Given("step = propose", m.step.Get(tx) == propose) &&
			tx.Given("proposer(h,r) = self", m.leads(tx, m.round.Get(tx))) &&
			tx.Given("not yet proposed", !m.spoke(tx, Proposal))
	}, func(tx *rule.Tx, m *machine, s said) {
		m.say(tx, Proposal, s)
		if s.ValidRound != NoRound {
			m.said.Attach(tx, m.at(tx, s.ValidRound, Prevote), vote(s.Value))
		}
		m.ready.Set(tx, Value{}) // a later round calls getValue() again: the others may refuse this value
	})
}

// Lines 22 to 27.
func ruleL22(over domain[said]) rule.Rule[*machine] {
	return rule.For("L22 new proposal", over, func(tx *rule.Tx, m *machine, s said) bool {
		return tx.Given("step = propose", m.step.Get(tx) == propose) &&
			tx.Given("PROPOSAL(h,r,v,-1)", m.proposed(tx, m.round.Get(tx), s))
	}, func(tx *rule.Tx, m *machine, s said) {
		if l := m.locked.Get(tx); !s.Invalid && (l.none() || l.Value == s.Value) {
			m.prevotes(tx, s.Value)
		} else {
			m.prevotes(tx, Value{})
		}
	})
}

// Lines 28 to 33.
func ruleL28(over domain[said]) rule.Rule[*machine] {
	return rule.For("L28 old proposal", over, func(tx *rule.Tx, m *machine, s said) bool {
		return tx.Given("step = propose", m.step.Get(tx) == propose) &&
			tx.Given("vr < round", s.ValidRound < m.round.Get(tx)) &&
			tx.Given("PROPOSAL(h,r,v,vr)", m.proposed(tx, m.round.Get(tx), s)) &&
			tx.Given("2f+1 PREVOTE(h,vr,v)", m.votes(tx, s.ValidRound, Prevote, s.Value) >= m.quorum())
	}, func(tx *rule.Tx, m *machine, s said) {
		if l := m.locked.Get(tx); !s.Invalid && (l.Round <= s.ValidRound || l.Value == s.Value) {
			m.prevotes(tx, s.Value)
		} else {
			m.prevotes(tx, Value{})
		}
	})
}

// Lines 57 to 60.
func ruleL57() rule.Rule[*machine] {
	return rule.Upon("L57 timeout propose", func(tx *rule.Tx, m *machine) bool {
		return tx.Given("step = propose", m.step.Get(tx) == propose) &&
			tx.Given("timeoutPropose", m.timeoutPropose.Expired(tx))
	}, func(tx *rule.Tx, m *machine) { m.prevotes(tx, Value{}) })
}
