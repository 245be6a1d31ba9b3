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

// proposedEarlier is the domain of "late polka": what was proposed between validRound and this round, newest first.
func proposedEarlier(tx *rule.Tx, m *machine) (out []roundSaid) {
	for r := m.round.Get(tx) - 1; r > m.valid.Get(tx).Round; r-- {
		for _, s := range m.said.Values(tx, m.at(tx, r, Proposal)) {
			out = append(out, roundSaid{r, s})
		}
	}
	return out
}

// The paper sets validValue only during the polka's own round, so a lock that few validators hold
// blocks every proposal but theirs. With unequal weights their turn can be any number of rounds away.
// A validator therefore also adopts a polka of a round that it has left. The polka's correct voters
// have its proposal and over a third of the weight, so one of them proposes soon.
func ruleLatePolka(over domain[roundSaid]) rule.Rule[*machine] {
	return rule.For("late polka", over, func(tx *rule.Tx, m *machine, s roundSaid) bool {
		return tx.Given("validRound < r' < round", m.valid.Get(tx).Round < s.Round && s.Round < m.round.Get(tx)) &&
			tx.Given("PROPOSAL(h,r',v,*)", m.proposedEver(tx, s.Round, s.said)) &&
			tx.Given("2f+1 PREVOTE(h,r',v)", m.votes(tx, s.Round, Prevote, s.Value) >= m.quorum()) &&
			tx.Given("valid(v)", !s.Invalid)
	}, func(tx *rule.Tx, m *machine, s roundSaid) { m.valid.Set(tx, choice{s.Value, s.Round}) })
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

// Lines 57 to 60. The host may prolong a proposer's own timeout while getValue() is at work, since it cannot
// propose after its prevote. Members that have timed a slow block would otherwise wait for one fresh proposer after another.
func ruleL57() rule.Rule[*machine] {
	return rule.Upon("L57 timeout propose", func(tx *rule.Tx, m *machine) bool {
		return tx.Given("step = propose", m.step.Get(tx) == propose) &&
			tx.Given("timeoutPropose", m.timeoutPropose.Expired(tx))
	}, func(tx *rule.Tx, m *machine) {
		if m.settings.awaitsOwnBuild != nil && m.settings.awaitsOwnBuild() {
			m.arm(tx, m.timeoutPropose)
		} else {
			m.prevotes(tx, Value{})
		}
	})
}
