package tendermint

import "github.com/synodkit/synod/consensus/rule"

// ForgetfulWorld is World with a planted bug: a lock is forgotten.
func ForgetfulWorld(b Bounds) rule.World[*machine] {
	w := newWorld(b)
	w.Table = forgetful(w.Table, modelBounds(b).domains().bindings())
	return w
}

func forgetful(t rule.Table[*machine], over bindings) rule.Table[*machine] {
	for i, r := range t.Rules {
		switch r.Name() {
		case "L22 new proposal":
			t.Rules[i] = forgetLock(r.Name(), over.fresh, func(tx *rule.Tx, m *machine, s said) bool {
				return m.step.Get(tx) == propose && m.proposed(tx, m.round.Get(tx), s)
			})
		case "L28 old proposal":
			t.Rules[i] = forgetLock(r.Name(), over.old, func(tx *rule.Tx, m *machine, s said) bool {
				return m.step.Get(tx) == propose && s.ValidRound < m.round.Get(tx) && m.proposed(tx, m.round.Get(tx), s) &&
					m.votes(tx, s.ValidRound, Prevote, s.Value) >= m.quorum()
			})
		}
	}
	return t
}

func forgetLock(name string, domain func(*rule.Tx, *machine) []said, when func(*rule.Tx, *machine, said) bool) rule.Rule[*machine] {
	return rule.For(name, domain, when, func(tx *rule.Tx, m *machine, s said) { m.prevotes(tx, s.Value) })
}
