package grandpa

import (
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleInitiate resumes the stored round after a start (Initiate-Grandpa).
func ruleInitiate() rule.Rule[*state] {
	return rule.On("Initiate",
		func(tx *rule.Tx, _ *state, m host.Applied) bool { return tx.Given("after a start", m.Restored) },
		func(tx *rule.Tx, s *state, _ host.Applied) {
			s.previous.Set(tx, outcome{Completable: s.round.Get(tx) == 1})
			s.noteQuiet(tx)
			s.report(tx, !s.prevoteTimer.Armed(tx))
		})
}

// ruleEstimate follows the round before, whose late votes may lower its estimate (Best-Final-Candidate).
func ruleEstimate() rule.Rule[*state] {
	return rule.For("Estimate",
		func(tx *rule.Tx, s *state) []outcome { return []outcome{s.outcome(tx, s.round.Get(tx)-1)} },
		func(tx *rule.Tx, s *state, o outcome) bool {
			return tx.Given("is news", o.Completable && o != s.previous.Get(tx))
		},
		func(tx *rule.Tx, s *state, o outcome) { s.previous.Set(tx, o) })
}

// ruleWake starts the timers of Play-Grandpa-Round once there is something to vote on.
func ruleWake() rule.Rule[*state] {
	return rule.Upon("Wake",
		func(tx *rule.Tx, s *state) bool {
			round := s.round.Get(tx)
			return tx.Given("idle", !s.prevoteTimer.Armed(tx)) &&
				tx.Given("a block or a vote", s.bestChain(tx) != "" || s.prevotes.WeightAny(tx, round) > 0)
		},
		func(tx *rule.Tx, s *state) { s.wake(tx) })
}

func (s *state) wake(tx *rule.Tx) {
	wait := s.epoch.Pace.Timeout(s.fruitless(tx))
	if !s.standalone { // the block exists already, and only has to reach the others
		wait /= 4
	}
	s.prevoteTimer.Arm(tx, wait)
	s.precommitTimer.Arm(tx, 2*wait)
	s.report(tx, false)
}

func (s *state) report(tx *rule.Tx, idle bool) {
	tx.Early(rule.Host, host.Entered{View: host.View{Round: s.round.Get(tx)}, Leader: int(s.primary(tx)), Idle: idle})
}

// ruleHint broadcasts the primary's estimate unless it is final (Play-Grandpa-Round).
func ruleHint() rule.Rule[*state] {
	return rule.Upon("Hint",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("owed", s.primary(tx) == s.epoch.Self && !s.signed(tx, s.hints) && s.estimate(tx) != "")
		},
		func(tx *rule.Tx, s *state) { s.hints.Say(tx, s.round.Get(tx), s.branchOf(tx, s.estimate(tx))) })
}

// rulePrevote is the first vote of Play-Grandpa-Round.
func rulePrevote() rule.Rule[*state] {
	return rule.Upon("Prevote",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("not prevoted", s.epoch.Voting() && !s.signed(tx, s.prevotes)) &&
				tx.Given("previous round completable", s.previous.Get(tx).Completable) &&
				tx.Given("due", s.prevoteTimer.Expired(tx) || s.adopted(tx) || s.completable(tx))
		},
		func(tx *rule.Tx, s *state) { s.prevotes.Say(tx, s.round.Get(tx), s.branchOf(tx, s.bestChain(tx))) })
}

// rulePrecommit votes for the ghost of the prevotes (Play-Grandpa-Round). The replica need not have
// its blocks: correct voters have validated and stored them.
func rulePrecommit() rule.Rule[*state] {
	return rule.For("Precommit", prevotedGhost,
		func(tx *rule.Tx, s *state, ghost branch) bool {
			return tx.Given("previous round completable", s.previous.Get(tx).Completable) &&
				tx.Given("extends the estimate", ghost.Path.extends(s.estimate(tx))) &&
				tx.Given("due", s.count(tx, s.prevotes, s.round.Get(tx)).settled() || s.precommitTimer.Expired(tx) || s.completable(tx))
		},
		func(tx *rule.Tx, s *state, ghost branch) { s.precommits.Say(tx, s.round.Get(tx), ghost) })
}

// prevotedGhost returns the round's ghost while the replica owes a precommit and a quorum has prevoted.
func prevotedGhost(tx *rule.Tx, s *state) []branch {
	if s.signed(tx, s.prevotes) && !s.signed(tx, s.precommits) {
		if prevotes := s.count(tx, s.prevotes, s.round.Get(tx)); prevotes.seen >= s.quorum {
			return []branch{s.branchOf(tx, prevotes.ghost())}
		}
	}
	return nil
}

// ruleNextRound ends Play-Grandpa-Round. The round's late votes still count.
func ruleNextRound() rule.Rule[*state] {
	return rule.Upon("NextRound",
		func(tx *rule.Tx, s *state) bool { return tx.Given("completable", s.completable(tx)) },
		func(tx *rule.Tx, s *state) { s.enter(tx, s.round.Get(tx)+1) })
}

// ruleCatchUp skips to the end of a later round (Process-Catchup-Response). It needs no request: the
// host gives a peer the votes of the last completed round by itself.
func ruleCatchUp() rule.Rule[*state] {
	return rule.For("CatchUp",
		func(tx *rule.Tx, s *state) []uint64 {
			return slices.DeleteFunc(slices.Clone(s.precommits.Slots(tx)), func(r uint64) bool { return r <= s.round.Get(tx) })
		},
		func(tx *rule.Tx, s *state, round uint64) bool {
			return tx.Given("completable", s.outcome(tx, round).Completable)
		},
		func(tx *rule.Tx, s *state, round uint64) { s.enter(tx, round+1) })
}

func (s *state) enter(tx *rule.Tx, round uint64) {
	s.round.Set(tx, round)
	s.previous.Set(tx, s.outcome(tx, round-1))
	s.noteQuiet(tx)
	s.checking.Set(tx, branch{})
	s.prevoteTimer.Stop(tx)
	s.precommitTimer.Stop(tx)
	s.prevotes.Floor(tx, round-1)
	s.hints.Floor(tx, round)
	s.suggestions.Floor(tx, round)
	s.forgetPrecommits(tx)
	s.report(tx, true)
}
