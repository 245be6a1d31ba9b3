package jolteon

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
)

// pipelineRounds is how far a new round can be ahead of the committed block without any failure.
const pipelineRounds = 3

// ruleInit resumes the stored round after a start (InitNoTC, InitTC).
func ruleInit() rule.Rule[*state] {
	return rule.On("Init",
		func(tx *rule.Tx, _ *state, m host.Applied) bool { return tx.Given("after a start", m.Restored) },
		func(tx *rule.Tx, s *state, _ host.Applied) { s.startRound(tx) }).Keep()
}

// ruleLock adopts a higher QC and leaves its round (Lock, AdvanceRoundQC).
func ruleLock() rule.Rule[*state] {
	return rule.For("Lock", higherQCs,
		func(*rule.Tx, *state, block) bool { return true },
		func(tx *rule.Tx, s *state, b block) { s.lock(tx, b) })
}

// higherQCs ends at the admission window. A replica that is further behind follows the next
// decision, or the timeouts that come in its place.
func higherQCs(tx *rule.Tx, s *state) (blocks []block) {
	for r := s.high.Get(tx).Round + 1; r <= s.round.Get(tx)+s.epoch.Window; r++ {
		blocks = append(blocks, s.votes.Quorums(tx, r, s.quorum)...)
	}
	return blocks
}

// ruleTimerExpired gives up on the current round (TimerExpired).
func ruleTimerExpired() rule.Rule[*state] {
	return rule.Upon("TimerExpired",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("not timed out", s.timedOut.Get(tx) < s.round.Get(tx)) &&
				tx.Given("timer expired", s.timer.Expired(tx))
		},
		func(tx *rule.Tx, s *state) { s.timeOut(tx, s.round.Get(tx)) })
}

// ruleEnoughTimeouts joins a correct member that has given up on this round or a later one
// (EnoughTimeouts). That member has reached the round, so the replica may jump to it.
func ruleEnoughTimeouts() rule.Rule[*state] {
	return rule.For("EnoughTimeouts",
		func(tx *rule.Tx, s *state) []uint64 { return s.timeouts.Slots(tx) },
		func(tx *rule.Tx, s *state, round uint64) bool {
			return tx.Given("not a past round", round >= s.round.Get(tx)) &&
				tx.Given("not timed out", s.timedOut.Get(tx) < round) &&
				tx.Given("f+1 timeouts", s.timeouts.WeightAny(tx, round) >= s.third)
		},
		func(tx *rule.Tx, s *state, round uint64) {
			s.advance(tx, round)
			s.timeOut(tx, round)
		})
}

// ruleAdvanceRoundTC leaves a round that has a TC (AdvanceRoundTC). A timeout counts once the
// replica has a QC as high as it reports, so a false report cannot block the next leader.
//
// The replica first adds its own timeout, by EnoughTimeouts. Its TC may rest on an equivocator whom
// others no longer listen to, and they then need the timeouts of all correct members.
func ruleAdvanceRoundTC() rule.Rule[*state] {
	return rule.Upon("AdvanceRoundTC",
		func(tx *rule.Tx, s *state) bool {
			round := s.round.Get(tx)
			return tx.Given("timed out", s.timedOut.Get(tx) == round) &&
				tx.Given("TC", s.hasTC(tx, round, s.high.Get(tx).Round))
		},
		func(tx *rule.Tx, s *state) { s.advance(tx, s.round.Get(tx)+1) })
}

// ruleWakeOnWork starts the timer of an idle round. It is the deferred half of InitNoTC.
func ruleWakeOnWork() rule.Rule[*state] {
	return rule.On("WakeOnWork",
		func(tx *rule.Tx, s *state, m host.Work) bool {
			return tx.Given("idle in that round", m.Round == s.round.Get(tx) && !s.timer.Armed(tx))
		},
		func(tx *rule.Tx, s *state, _ host.Work) { s.wake(tx) })
}

// ruleWakeOnTimeout does the same upon RegisterTimeout: its author may be the only one with work.
func ruleWakeOnTimeout() rule.Rule[*state] {
	return rule.Upon("WakeOnTimeout",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("idle", !s.timer.Armed(tx)) &&
				tx.Given("a timeout", s.timeouts.WeightAny(tx, s.round.Get(tx)) > 0)
		},
		func(tx *rule.Tx, s *state) { s.wake(tx) })
}

// lock notes that b has a QC.
func (s *state) lock(tx *rule.Tx, b block) {
	if b.Round > s.high.Get(tx).Round {
		s.high.Set(tx, b)
		s.advance(tx, b.Round+1)
	}
}

// advance enters a round, if it is a later one. It keeps the TC that others need to follow.
func (s *state) advance(tx *rule.Tx, round uint64) {
	if round <= s.round.Get(tx) {
		return
	}
	s.round.Set(tx, round)
	s.draft.Set(tx, block{})
	s.candidate.Set(tx, block{})
	s.proposals.Floor(tx, round-1)
	s.timeouts.Floor(tx, round-1)
	s.startRound(tx)
}

// startRound waits for work, unless a round has failed. Then the replica goes on until it has a QC
// that can commit: the one member with work cannot wake the others without losing another round.
func (s *state) startRound(tx *rule.Tx) {
	round, high := s.round.Get(tx), s.high.Get(tx)
	settled := round == 1 || high.Round+1 == round && (s.variant == OrderVotes || high.consecutive())
	if !settled || s.variant == LeaderVotes {
		s.wake(tx)
		return
	}
	s.timer.Stop(tx)
	tx.Early(rule.Host, host.Entered{View: chainrules.Position(round), Leader: int(s.leader(tx)), Idle: true})
}

// wake starts the round timer. Only a commit resets the backoff: if a QC did, a timeout that is too
// short could fail every second round for ever.
func (s *state) wake(tx *rule.Tx) {
	round := s.round.Get(tx)
	backoff := round - min(round, s.committed.Get(tx).Round+pipelineRounds)
	s.timer.Arm(tx, s.epoch.Timeout(backoff))
	tx.Early(rule.Host, host.Entered{View: chainrules.Position(round), Leader: int(s.leader(tx))})
}

// timeOut reports the highest QC, and ends voting in this round and all earlier ones.
func (s *state) timeOut(tx *rule.Tx, round uint64) {
	s.timedOut.Set(tx, round)
	if !s.epoch.Voting() {
		return
	}
	high := s.high.Get(tx)
	s.timeouts.Say(tx, round, high.Round)
	if s.variant == LeaderVotes { // broadcast votes reach everyone anyway
		s.votes.Attach(tx, high.Round, high)
	}
}
