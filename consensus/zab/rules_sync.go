package zab

import (
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

func leaderSyncRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.For("LeaderSyncFollower", recipients, func(tx *rule.Tx, s *server, p rule.Peer) bool {
			return tx.Given("needs a new session", s.needsSync(tx, p))
		}, func(tx *rule.Tx, s *server, p rule.Peer) { s.syncFollower(tx, p) }),

		rule.For("LeaderSyncFollower NEWLEADER", recipients, func(tx *rule.Tx, s *server, p rule.Peer) bool {
			return tx.Given("the history was sent", s.newLeaderDue(tx, p))
		}, func(tx *rule.Tx, s *server, p rule.Peer) {
			l := s.learners.Get(tx, p)
			l.Stage = newLeaderSent
			s.learners.Set(tx, p, l)
			s.send(tx, p, newLeader{s.sessionOf(tx, p), l.SyncEnd})
		}),

		rule.On("LeaderProcessACKLD", func(tx *rule.Tx, s *server, m ackNewLeader) bool {
			return tx.Given("is awaited in this session", s.fromLearner(tx, m.Session) && s.stage(tx, tx.From()) == newLeaderSent)
		}, func(tx *rule.Tx, s *server, _ ackNewLeader) {
			l := s.learners.Get(tx, tx.From())
			l.Stage, l.Heard = synced, true
			s.acknowledge(tx, &l, l.SyncEnd)
			s.learners.Set(tx, tx.From(), l)
		}),

		rule.Upon("LeaderProcessACKLD of a quorum", func(tx *rule.Tx, s *server) bool {
			return tx.Given("is synchronizing", s.leadsIn(tx, synchronization)) &&
				tx.Given("a quorum has the history", s.quorumAt(tx, synced) && s.history.Synced(tx) >= s.initial.Get(tx))
		}, func(tx *rule.Tx, s *server) {
			s.enter(tx, broadcast)
			s.history.Commit(tx, s.initial.Get(tx))
		}),

		// UPTODATE carries the latest commit: the learner has been sent no COMMIT so far.
		rule.For("LeaderProcessACKLD UPTODATE", recipients, func(tx *rule.Tx, s *server, p rule.Peer) bool {
			return tx.Given("it and a quorum are synchronized", s.stage(tx, p) == synced && s.leadsIn(tx, broadcast))
		}, func(tx *rule.Tx, s *server, p rule.Peer) {
			l := s.learners.Get(tx, p)
			l.Stage, l.Committed = serving, s.history.Committed(tx)
			s.learners.Set(tx, p, l)
			s.send(tx, p, upToDate{s.sessionOf(tx, p), l.Committed})
		}),
	}
}

// newLeaderDue reports whether a learner has been sent the history. An observer also waits for a quorum
// to have it. If it were ahead of all voters, it could neither lead nor follow one whose history ends
// with its promotion.
func (s *server) newLeaderDue(tx *rule.Tx, p rule.Peer) bool {
	l := s.learners.Get(tx, p)
	return l.Stage == streaming && l.Sent >= l.SyncEnd && (s.history.Config(tx).Has(p) || s.leadsIn(tx, broadcast))
}

// needsSync reports whether a learner has asked for it, or its next entry has been compacted.
func (s *server) needsSync(tx *rule.Tx, p rule.Peer) bool {
	l := s.learners.Get(tx, p)
	return l.Stage == epochAcked || l.Stage >= streaming && l.Sent < s.history.Base(tx).Index
}

// syncFollower begins a session with DIFF, TRUNC or SNAP.
func (s *server) syncFollower(tx *rule.Tx, p rule.Peer) {
	old := s.learners.Get(tx, p)
	common, known := s.history.Floor(tx, old.Last)
	l := learner{
		Stage: streaming, Session: old.Session + 1, Heard: old.Heard, Last: old.Last, Sent: common.Index, Acked: common.Index,
		SyncEnd: max(s.initial.Get(tx), s.available(tx, p)), Window: min(windowMin, s.setup.FlightBytes),
	}
	switch id := (session{s.epoch.Get(tx), l.Session}); {
	case !known:
		l.Stage, l.Acked = restoring, old.Acked
		s.send(tx, p, snap{id, s.history.Base(tx)})
	case common == l.Last:
		s.send(tx, p, diff{id, l.Last})
	default:
		s.send(tx, p, trunc{id, l.Last, common})
	}
	s.learners.Set(tx, p, l)
}

func followerSyncRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.On("FollowerProcessSyncMessage DIFF", func(tx *rule.Tx, s *server, m diff) bool {
			return tx.Given("begins a session", s.newSession(tx, m.Session))
		}, func(tx *rule.Tx, s *server, m diff) { s.openSession(tx, m.Session, m.Last) }),

		rule.On("FollowerProcessSyncMessage TRUNC", func(tx *rule.Tx, s *server, m trunc) bool {
			return tx.Given("begins a session for this history", s.newSession(tx, m.Session) && m.Last == s.history.Last(tx))
		}, func(tx *rule.Tx, s *server, m trunc) {
			if s.history.Truncate(tx, m.To) {
				s.openSession(tx, m.Session, m.To)
			}
		}),

		// Each ping makes the follower ask again, which repeats its request to the host.
		rule.On("FollowerProcessSyncMessage SNAP", func(tx *rule.Tx, s *server, m snap) bool {
			return tx.Given("begins a session", s.newSession(tx, m.Session))
		}, func(tx *rule.Tx, s *server, m snap) {
			s.link.Set(tx, link{Number: m.Session.Number})
			if s.history.Last(tx).Compare(m.Base) < 0 {
				tx.Send(rule.Host, replog.FetchSnapshot{From: tx.From(), Index: m.Base.Index})
			} else {
				s.requestSync(tx, m.Session.Number)
			}
		}),

		rule.On("FollowerProcessSyncMessage SNAP installed", func(tx *rule.Tx, s *server, m replog.Install) bool {
			return tx.Given("beyond lastCommitted", m.Index > s.history.Committed(tx))
		}, func(tx *rule.Tx, s *server, m replog.Install) { s.install(tx, m) }),

		// History, then epoch, then acknowledgement (ZOOKEEPER-3911, ZOOKEEPER-4785): turns reach the
		// disk in order, and Send waits for them.
		rule.On("FollowerProcessNEWLEADER", func(tx *rule.Tx, s *server, m newLeader) bool {
			return tx.Given("in this session", s.inSession(tx, m.Session)) &&
				tx.Given("has the whole history", s.last(tx) >= m.Index)
		}, func(tx *rule.Tx, s *server, m newLeader) {
			if s.currentEpoch.Get(tx) != m.Session.Epoch {
				s.currentEpoch.Set(tx, m.Session.Epoch)
			}
			tx.Send(tx.From(), ackNewLeader{m.Session})
		}),

		rule.On("FollowerProcessUPTODATE", func(tx *rule.Tx, s *server, m upToDate) bool {
			return tx.Given("in this session", s.inSession(tx, m.Session))
		}, func(tx *rule.Tx, s *server, m upToDate) {
			s.enter(tx, broadcast)
			s.deliver(tx, m.Committed)
		}),
	}
}

// openSession accepts proposals after a zxid. If the history ends elsewhere, as it can after a TRUNC
// into an epoch that this member has missed, it asks again.
func (s *server) openSession(tx *rule.Tx, id session, after zxid) {
	if s.history.Last(tx) != after {
		s.requestSync(tx, id.Number)
		return
	}
	s.link.Set(tx, link{Number: id.Number, Open: true})
	s.resetTimeout(tx)
}

// install takes a snapshot, which may arrive in any role. It leaves currentEpoch alone, since the
// snapshot may end before its leader's initial history does.
func (s *server) install(tx *rule.Tx, m replog.Install) {
	s.history.Install(tx, m)
	if epoch := max(m.Term, m.CommitTerm); epoch > s.accepted.Get(tx).Epoch {
		s.accepted.Set(tx, promise{epoch, rule.Host})
	}
	if s.is(tx, following) && s.epoch.Get(tx) == s.accepted.Get(tx).Epoch {
		s.requestSync(tx, s.link.Get(tx).Number)
	} else if !s.is(tx, starting) {
		s.look(tx)
	}
}
