package pbft

import (
	"fmt"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

func complain(tx *rule.Tx, s *State) { s.Complain(tx) }

// ruleTimeOut complains about a round that has not decided in time.
func ruleTimeOut(name string) rule.Rule[*State] {
	return rule.Upon(name, func(tx *rule.Tx, s *State) bool {
		return tx.Given("not complained", s.MayComplain(tx)) &&
			tx.Given("no decision in time", s.undecided(tx) && s.timer.Expired(tx))
	}, complain)
}

// ruleReject complains about an invalid proposal. Later rounds wait for their timers, or members
// that refuse everything would run through rounds at the speed of the network.
func ruleReject(name string) rule.Rule[*State] {
	return rule.On(name,
		func(tx *rule.Tx, s *State, m host.Validated) bool {
			return tx.Given("invalid first proposal", !m.Valid && s.awaits(tx, m) && s.Position(tx).Round == 0) &&
				tx.Given("not complained", s.MayComplain(tx))
		},
		func(tx *rule.Tx, s *State, _ host.Validated) { s.Complain(tx) })
}

// ruleNoteOverdue follows the host's request timers.
func ruleNoteOverdue(name string) rule.Rule[*State] {
	return rule.On(name,
		func(*rule.Tx, *State, host.Overdue) bool { return true },
		func(tx *rule.Tx, s *State, m host.Overdue) { s.overdue.Set(tx, m.Any) })
}

// ruleComplain complains about a leader that leaves a request out, at every height until that ends.
func ruleComplain(name string) rule.Rule[*State] {
	return rule.Upon(name, func(tx *rule.Tx, s *State) bool {
		return tx.Given("another leader is late", s.overdue.Get(tx) && s.Position(tx).Round == 0 && !s.Leads(tx)) &&
			tx.Given("not complained", s.MayComplain(tx))
	}, complain)
}

// ruleJoin complains once a correct member has.
func ruleJoin(name string) rule.Rule[*State] {
	return rule.Upon(name, func(tx *rule.Tx, s *State) bool {
		return tx.Given("not complained", s.MayComplain(tx)) &&
			tx.Given("f+1 complaints", s.complaints.WeightAny(tx, s.Position(tx)) >= s.Witness)
	}, complain)
}

// ruleInstall leaves the round and reports to the next, in one disk write. It adds the replica's own
// complaint, so that others can follow without the faulty members.
func ruleInstall(name string) rule.Rule[*State] {
	return rule.Upon(name,
		func(tx *rule.Tx, s *State) bool {
			return tx.Given("a quorum of complaints", s.complaints.WeightAny(tx, s.Position(tx)) >= s.Quorum)
		},
		func(tx *rule.Tx, s *State) {
			next := s.slot(tx, s.Position(tx).Round+1)
			if s.Epoch.Voting() {
				s.Complain(tx)
				s.reports.Say(tx, next, s.lastCommit(tx, next.Round))
			}
			s.enter(tx, next)
			if s.Epoch.Version > 0 {
				tx.Early(rule.Host, host.Note{Key: changeNote, Value: fmt.Sprint(next.Height, next.Round)})
			}
		})
}

const changeNote = "leader change"

// notedChange returns the round that the replica's last leader change began, in any epoch.
func notedChange(e host.Epoch) (at host.View) {
	_, _ = fmt.Sscan(e.Notes[changeNote], &at.Height, &at.Round) // zero without a note
	return at
}

// ruleRepropose proposes a value that may have been decided in an earlier round.
func ruleRepropose(name string) rule.Rule[*State] {
	return rule.For(name,
		func(tx *rule.Tx, s *State) []Value {
			if !s.Leads(tx) {
				return nil
			}
			return s.collect(tx).Bound(s.policy)
		},
		func(tx *rule.Tx, s *State, _ Value) bool { return tx.Given("proposal is due", s.owesProposal(tx)) },
		func(tx *rule.Tx, s *State, v Value) { s.proposals.Say(tx, s.Position(tx), v) })
}
