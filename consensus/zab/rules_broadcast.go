package zab

import (
	"github.com/synodkit/synod/consensus/host/logrules"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// leaderBroadcastRules send what is due at the end of a turn, so that one PROPOSAL carries all of that
// turn's requests, its commits and its read barriers.
func leaderBroadcastRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.On("LeaderProcessRequest", func(tx *rule.Tx, s *server, _ replog.Propose) bool {
			return tx.Given("is broadcasting and has room", s.leadsIn(tx, broadcast) && s.requests.HasRoom(tx))
		}, func(tx *rule.Tx, s *server, m replog.Propose) {
			s.history.Append(tx, replog.Entry{Term: s.epoch.Get(tx), ID: m.ID, Data: m.Data})
		}),

		rule.On("LeaderProcessACK", func(tx *rule.Tx, s *server, m ack) bool {
			return tx.Given("in this session", s.fromLearner(tx, m.Session))
		}, func(tx *rule.Tx, s *server, m ack) {
			l := s.learners.Get(tx, tx.From())
			l.Heard = true
			s.acknowledge(tx, &l, m.Index)
			s.learners.Set(tx, tx.From(), l)
			s.requests.Confirm(tx, tx.From(), m.Round)
		}),

		rule.Upon("LeaderTryToCommit", func(tx *rule.Tx, s *server) bool {
			return tx.Given("a quorum has logged more", s.leadsIn(tx, broadcast) && s.logged(tx) > s.history.Committed(tx))
		}, func(tx *rule.Tx, s *server) { s.history.Commit(tx, s.logged(tx)) }),

		// Proposals go to all that have acknowledged the epoch, without waiting for their ACKLD.
		rule.For("LeaderProcessRequest PROPOSAL", recipients, func(tx *rule.Tx, s *server, p rule.Peer) bool {
			return tx.Given("entries are due", len(s.sendable(tx, p)) > 0)
		}, func(tx *rule.Tx, s *server, p rule.Peer) {
			l := s.learners.Get(tx, p)
			entries := logrules.Batch(s.sendable(tx, p), min(s.setup.MessageBytes, l.Window-l.Flight))
			l.Committed, l.Round = s.history.Committed(tx), s.requests.Round(tx)
			s.send(tx, p, proposal{s.sessionOf(tx, p), l.Sent, entries, l.Committed, l.Round})
			l.Sent, l.Flight = l.Sent+uint64(len(entries)), l.Flight+logrules.Bytes(entries)
			s.learners.Set(tx, p, l)
		}),

		rule.For("host: confirm the leader", recipients, func(tx *rule.Tx, s *server, p rule.Peer) bool {
			return tx.Given("a voter was not asked", s.learners.Get(tx, p).Round < s.requests.Round(tx) && s.stage(tx, p) >= streaming && s.history.Config(tx).Has(p))
		}, func(tx *rule.Tx, s *server, p rule.Peer) { s.ping(tx, p, s.learners.Get(tx, p)) }),

		rule.For("LeaderTryToCommit COMMIT", recipients, func(tx *rule.Tx, s *server, p rule.Peer) bool {
			return tx.Given("a commit is due", s.commitDue(tx, p))
		}, func(tx *rule.Tx, s *server, p rule.Peer) {
			l := s.learners.Get(tx, p)
			l.Committed = s.history.Committed(tx)
			s.learners.Set(tx, p, l)
			s.send(tx, p, commit{s.sessionOf(tx, p), l.Committed})
		}),
	}
}

// logged returns the last index that a quorum has on disk. A follower counts only after ACKLD: until
// then its currentEpoch is old, and it would accept a leader without these entries.
func (s *server) logged(tx *rule.Tx) uint64 {
	return s.history.Agreed(tx, s.history.Synced(tx), func(p rule.Peer) uint64 {
		if l := s.learners.Get(tx, p); l.Stage >= synced {
			return l.Acked
		}
		return 0
	})
}

// windowMessages bounds the full messages in flight, and with that the work of one turn.
const windowMessages = 256

// sendable returns the entries that a learner lacks, if its window has room for the first.
func (s *server) sendable(tx *rule.Tx, p rule.Peer) []replog.Entry {
	l := s.learners.Get(tx, p)
	entries := s.history.Entries(tx, l.Sent, s.available(tx, p))
	if l.Stage < streaming || len(entries) == 0 || l.Flight > windowMessages*s.setup.MessageBytes ||
		l.Flight > 0 && l.Flight+logrules.Bytes(entries[:1]) > l.Window {
		return nil
	}
	return entries
}

func (s *server) commitDue(tx *rule.Tx, p rule.Peer) bool {
	l := s.learners.Get(tx, p)
	return l.Stage == serving && l.Committed < min(l.Sent, s.history.Committed(tx))
}

func followerBroadcastRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		// This is also FollowerProcessPROPOSALInSync.
		rule.On("FollowerProcessPROPOSAL", func(tx *rule.Tx, s *server, m proposal) bool {
			return tx.Given("in this session", s.inSession(tx, m.Session)) &&
				tx.Given("is the next zxid", m.After == s.last(tx))
		}, func(tx *rule.Tx, s *server, m proposal) {
			s.history.Append(tx, m.Entries...)
			s.deliver(tx, m.Committed)
			s.scheduleAck(tx, m.Round)
		}),

		rule.On("FollowerProcessPROPOSAL after a gap", func(tx *rule.Tx, s *server, m proposal) bool {
			return tx.Given("one was lost", s.inSession(tx, m.Session) && m.After > s.last(tx))
		}, func(tx *rule.Tx, s *server, m proposal) { s.requestSync(tx, m.Session.Number) }),

		rule.On("FollowerProcessCOMMIT", func(tx *rule.Tx, s *server, m commit) bool {
			return tx.Given("in this session", s.inSession(tx, m.Session))
		}, func(tx *rule.Tx, s *server, m commit) { s.deliver(tx, m.Committed) }),

		// One ACK covers a turn. It leaves when the turn is on disk.
		rule.Upon("FollowerProcessPROPOSAL ACK", func(tx *rule.Tx, s *server) bool {
			return tx.Given("is due", s.link.Get(tx).AckDue)
		}, func(tx *rule.Tx, s *server) {
			l := s.link.Get(tx)
			l.AckDue = false
			s.link.Set(tx, l)
			tx.Send(s.vote.Get(tx).Leader, ack{session{s.epoch.Get(tx), l.Number}, s.last(tx), l.Round})
		}),
	}
}

// deliver commits entries, unless UPTODATE is yet to come.
func (s *server) deliver(tx *rule.Tx, committed uint64) {
	if s.phase.Get(tx) == broadcast {
		s.history.Commit(tx, committed)
	}
}

func (s *server) scheduleAck(tx *rule.Tx, round uint64) {
	l := s.link.Get(tx)
	l.Round, l.AckDue = max(l.Round, round), true
	s.link.Set(tx, l)
	s.resetTimeout(tx)
}
