package smartbft

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/pacing"
	"github.com/synodkit/synod/consensus/rule"
)

// These rules are heartbeatmonitor.go. They run while a replica is idle, so that a dead leader is
// replaced before a request has to wait for that. A busy replica has its round timer.

// heartbeat says that the leader of a height is alive.
type heartbeat struct{ Height uint64 }

// heartbeatCount is how many heartbeats a follower may miss.
const heartbeatCount = 5

func restartPulse(tx *rule.Tx, s *state) {
	wait := pacing.Interval(s.phases.Epoch.Pace, 0)
	if !s.phases.Leads(tx) {
		wait = min(wait, 1<<62/heartbeatCount) * heartbeatCount
	}
	s.pulse.Arm(tx, wait)
}

// ruleArtificialHeartbeat counts a decision as a sign of life.
func ruleArtificialHeartbeat() rule.Rule[*state] {
	return rule.On("InjectArtificialHeartbeat",
		func(*rule.Tx, *state, host.Applied) bool { return true },
		func(tx *rule.Tx, s *state, _ host.Applied) { s.pulse.Stop(tx) }).Keep()
}

// ruleChangeRole starts the timer for the replica's role at a new height.
func ruleChangeRole() rule.Rule[*state] {
	return rule.Upon("ChangeRole", func(tx *rule.Tx, s *state) bool {
		return tx.Given("idle without a timer", s.phases.Idle(tx) && !s.pulse.Armed(tx))
	}, restartPulse)
}

func ruleLeaderTick() rule.Rule[*state] {
	return rule.Upon("leaderTick",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("heartbeat is due", s.phases.Idle(tx) && s.phases.Leads(tx) && s.pulse.Expired(tx))
		},
		func(tx *rule.Tx, s *state) {
			tx.Early(rule.All, heartbeat{s.phases.Position(tx).Height})
			restartPulse(tx, s)
		})
}

// ruleHandleHeartbeat ignores a leader that is behind. The host brings either side up to date.
func ruleHandleHeartbeat() rule.Rule[*state] {
	return rule.On("handleHeartBeat",
		func(tx *rule.Tx, s *state, m heartbeat) bool {
			return tx.Given("from the leader", tx.From() == s.phases.Leader(tx) && m.Height >= s.phases.Position(tx).Height)
		},
		func(tx *rule.Tx, s *state, _ heartbeat) { restartPulse(tx, s) })
}

func ruleFollowerTick() rule.Rule[*state] {
	return rule.Upon("followerTick",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("not complained", s.phases.MayComplain(tx)) &&
				tx.Given("leader is silent", s.phases.Idle(tx) && !s.phases.Leads(tx) && s.pulse.Expired(tx))
		},
		func(tx *rule.Tx, s *state) { s.phases.Complain(tx) })
}
