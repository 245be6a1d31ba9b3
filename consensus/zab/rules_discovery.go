package zab

import (
	"github.com/synodkit/synod/consensus/rule"
)

// discoveryRules choose the new epoch.
func discoveryRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.On("LeaderProcessFOLLOWERINFO", func(tx *rule.Tx, s *server, _ followerInfo) bool {
			return tx.Given("is leading", s.is(tx, leading))
		}, func(tx *rule.Tx, s *server, m followerInfo) {
			l := s.learners.Get(tx, tx.From())
			l.Stage, l.Heard, l.AcceptedEpoch = max(l.Stage, connected), true, max(l.AcceptedEpoch, m.AcceptedEpoch)
			s.learners.Set(tx, tx.From(), l)
			switch epoch := s.epoch.Get(tx); {
			case epoch == 0:
			case m.AcceptedEpoch > epoch: // that member could never join this epoch
				s.accepted.Set(tx, promise{m.AcceptedEpoch, rule.Host})
				s.look(tx)
			default:
				tx.Send(tx.From(), leaderInfo{s.sessionOf(tx, tx.From())})
			}
		}),

		rule.Upon("LeaderProcessFOLLOWERINFO of a quorum", func(tx *rule.Tx, s *server) bool {
			return tx.Given("can choose its epoch", s.is(tx, leading) && s.epoch.Get(tx) == 0 && s.quorumAt(tx, connected))
		}, func(tx *rule.Tx, s *server) {
			epoch := s.accepted.Get(tx).Epoch + 1
			for _, p := range s.history.Others(tx) {
				epoch = max(epoch, s.learners.Get(tx, p).AcceptedEpoch+1)
			}
			s.epoch.Set(tx, epoch)
			s.accepted.Set(tx, promise{epoch, s.self})
			s.enter(tx, discovery)
			for _, p := range s.history.Others(tx) {
				if s.stage(tx, p) == connected {
					tx.Send(p, leaderInfo{s.sessionOf(tx, p)})
				}
			}
		}),
	}
}

// promiseRules make the new epoch this leader's alone, and end all older ones.
func promiseRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.On("FollowerProcessLEADERINFO", func(tx *rule.Tx, s *server, m leaderInfo) bool {
			return tx.Given("from the leader", s.fromLeader(tx)) &&
				tx.Given("not below acceptedEpoch", m.Session.Epoch >= s.accepted.Get(tx).Epoch)
		}, func(tx *rule.Tx, s *server, m leaderInfo) {
			if m.Session.Epoch > s.accepted.Get(tx).Epoch {
				s.accepted.Set(tx, promise{m.Session.Epoch, tx.From()})
			}
			if m.Session.Epoch != s.epoch.Get(tx) {
				s.epoch.Set(tx, m.Session.Epoch)
				s.link.Set(tx, link{})
				s.enter(tx, synchronization)
			}
			s.requestSync(tx, m.Session.Number)
		}),

		rule.On("LeaderProcessACKEPOCH as a promise", func(tx *rule.Tx, s *server, m ackEpoch) bool {
			return tx.Given("in this session", s.fromLearner(tx, m.Session)) &&
				tx.Given("made to no other leader", m.Promised) &&
				tx.Given("the follower is not ahead", m.History.compare(s.summary(tx)) <= 0)
		}, func(tx *rule.Tx, s *server, _ ackEpoch) {
			l := s.learners.Get(tx, tx.From())
			l.Promised = true
			s.learners.Set(tx, tx.From(), l)
		}).Keep(),

		rule.On("LeaderProcessACKEPOCH", func(tx *rule.Tx, s *server, m ackEpoch) bool {
			return tx.Given("in this session", s.fromLearner(tx, m.Session))
		}, func(tx *rule.Tx, s *server, m ackEpoch) {
			l := s.learners.Get(tx, tx.From())
			l.Stage, l.Heard, l.Last = epochAcked, true, m.History.Last
			s.learners.Set(tx, tx.From(), l)
		}),

		rule.Upon("LeaderProcessACKEPOCH of a quorum", func(tx *rule.Tx, s *server) bool {
			return tx.Given("has offered an epoch", s.leadsIn(tx, discovery) && s.epoch.Get(tx) != 0) &&
				tx.Given("a quorum has promised", s.history.Quorum(tx, func(p rule.Peer) bool { return s.learners.Get(tx, p).Promised }))
		}, func(tx *rule.Tx, s *server) {
			s.currentEpoch.Set(tx, s.epoch.Get(tx))
			s.initial.Set(tx, s.last(tx))
			s.enter(tx, synchronization)
		}),
	}
}

// requestSync ends a session with ACKEPOCH, unless a later one has begun.
func (s *server) requestSync(tx *rule.Tx, number uint64) {
	if number < s.link.Get(tx).Number {
		return
	}
	s.link.Set(tx, link{Number: number})
	s.resetTimeout(tx)
	leader := s.vote.Get(tx).Leader
	tx.Send(leader, ackEpoch{session{s.epoch.Get(tx), number}, s.summary(tx), s.accepted.Get(tx).To == leader})
}
