package chainrules

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Enter begins a view. If it is idle, the timer starts only once there is work. The timeout grows
// with the number of views since the last decision.
func (s *State) Enter(tx *rule.Tx, view uint64, idle bool) {
	s.View.Set(tx, view)
	if idle {
		s.Timer.Stop(tx)
	} else {
		failed := view - min(view, s.Final.Get(tx).View+2)
		s.Timer.Arm(tx, s.Epoch.Timeout(failed))
	}
	tx.Send(rule.Host, host.Entered{View: Position(view), Leader: int(s.Leader(view)), Idle: idle})
}

// Work returns the rule "work", which starts the timer once the application has something to decide.
func Work() rule.Rule[*State] {
	return rule.On("work",
		func(tx *rule.Tx, s *State, m host.Work) bool {
			return tx.Given("idle in that view", m.Round == s.View.Get(tx) && !s.Timer.Armed(tx))
		},
		func(tx *rule.Tx, s *State, _ host.Work) { s.Enter(tx, s.View.Get(tx), false) })
}

// Wake returns the rule "wake", which starts the timer once another member has nullified the view.
// That member may be the only one with work.
func Wake() rule.Rule[*State] {
	return rule.Upon("wake",
		func(tx *rule.Tx, s *State) bool {
			return tx.Given("idle beside a timeout", !s.Timer.Armed(tx) && s.Nullifies.WeightAny(tx, s.View.Get(tx)) > 0)
		},
		func(tx *rule.Tx, s *State) { s.Enter(tx, s.View.Get(tx), false) })
}

// Notarization returns the rule "notarization", which leaves a view that has a notarized block.
func Notarization() rule.Rule[*State] {
	return rule.For("notarization", Notarized,
		func(tx *rule.Tx, s *State, b Block) bool {
			return tx.Given("not a past view", b.View >= s.View.Get(tx))
		},
		func(tx *rule.Tx, s *State, b Block) { s.Enter(tx, b.View+1, true) })
}

// Nullification returns the rule "nullification", which leaves a view that a quorum has given up on.
func Nullification() rule.Rule[*State] {
	return rule.For("nullification",
		func(tx *rule.Tx, s *State) []uint64 { return s.Nullifies.Slots(tx) },
		func(tx *rule.Tx, s *State, view uint64) bool {
			return tx.Given("not a past view", view >= s.View.Get(tx)) &&
				tx.Given("quorum", s.Nullified(tx, view))
		},
		func(tx *rule.Tx, s *State, view uint64) { s.Enter(tx, view+1, false) })
}
