package zab

import (
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// timeoutRules detect failures and lost messages. They implement the action Timeout of Zab.tla.
func timeoutRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.Upon("Timeout: send PING", func(tx *rule.Tx, s *server) bool {
			return tx.Given("the leader's tick is due", s.is(tx, leading) && s.tick.Expired(tx))
		}, func(tx *rule.Tx, s *server) { s.pingAll(tx) }),

		rule.On("Timeout: answer PING", func(tx *rule.Tx, s *server, m ping) bool {
			return tx.Given("in this epoch", s.inEpoch(tx, m.Session))
		}, func(tx *rule.Tx, s *server, m ping) {
			if !s.inSession(tx, m.Session) || m.Sent > s.last(tx) || m.UpToDate && s.phase.Get(tx) != broadcast {
				s.requestSync(tx, m.Session.Number)
				return
			}
			s.deliver(tx, m.Committed)
			s.scheduleAck(tx, m.Round)
		}),

		rule.On("host: a long message is arriving", func(tx *rule.Tx, s *server, _ replog.Arriving) bool {
			return tx.Given("in a session", s.fromLeader(tx) && s.link.Get(tx).Open)
		}, func(tx *rule.Tx, s *server, _ replog.Arriving) { s.scheduleAck(tx, 0) }),

		// A member without a vote stays in its round, so that an isolated one restarts no election.
		rule.Upon("Timeout of the leader", func(tx *rule.Tx, s *server) bool {
			return tx.Given("its choice is silent", !s.is(tx, leading) && s.vote.Get(tx).Cast && s.timeout.Expired(tx))
		}, func(tx *rule.Tx, s *server) { s.look(tx) }),

		rule.Upon("Timeout of learners", func(tx *rule.Tx, s *server) bool {
			return tx.Given("the leader's check is due", s.is(tx, leading) && s.timeout.Expired(tx))
		}, func(tx *rule.Tx, s *server) {
			for _, p := range s.history.Others(tx) {
				l := s.learners.Get(tx, p)
				if !l.Heard && l.Stage != disconnected {
					l = learner{Session: l.Session + 1, Acked: l.Acked}
				}
				l.Heard = false
				s.learners.Set(tx, p, l)
			}
			s.resetTimeout(tx)
			if s.phase.Get(tx) == discovery || !s.quorumAt(tx, connected) {
				s.look(tx)
			}
		}),
	}
}

func (s *server) pingAll(tx *rule.Tx) {
	s.tick.Arm(tx, s.setup.NextHeartbeat(tx))
	for _, p := range s.history.Others(tx) {
		l := s.learners.Get(tx, p)
		if l.Stage < restoring {
			s.announce(tx, p)
			continue
		}
		if l.Stage == newLeaderSent {
			s.send(tx, p, newLeader{s.sessionOf(tx, p), l.SyncEnd})
		}
		s.measureDelay(&l)
		s.ping(tx, p, l)
	}
	if s.leadsIn(tx, broadcast) {
		s.requests.ReportProgress(tx, s.acked)
	}
}

// ping also stores l.
func (s *server) ping(tx *rule.Tx, p rule.Peer, l learner) {
	l.Committed, l.Round = s.history.Committed(tx), s.requests.Round(tx)
	s.learners.Set(tx, p, l)
	s.send(tx, p, ping{s.sessionOf(tx, p), l.Sent, l.Committed, l.Round, l.Stage == serving})
}
