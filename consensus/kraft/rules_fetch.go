package kraft

import (
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// fetchResponseRules are the fetch loop of a follower or an observer.
func fetchResponseRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.On("HandleFetchResponse", func(tx *rule.Tx, s *server, m response) bool {
			return tx.Given("follows this epoch", s.follows(tx, m))
		}, func(tx *rule.Tx, s *server, _ response) { s.noteResponse(tx) }).Keep(),

		// The probes that follow keep the leader in office.
		rule.On("host: a long message is arriving", func(tx *rule.Tx, s *server, _ replog.Arriving) bool {
			return tx.Given("from the leader", s.is(tx, follower) && s.quorum.Get(tx).Leader == tx.From())
		}, func(tx *rule.Tx, s *server, _ replog.Arriving) { s.noteResponse(tx) }),

		rule.On("HandleFetchResponse Ok", func(tx *rule.Tx, s *server, m fetchResponse) bool {
			return tx.Given("answers the pending fetch", s.awaits(tx, m))
		}, func(tx *rule.Tx, s *server, m fetchResponse) {
			s.log.Append(tx, m.Entries...)
			s.log.Commit(tx, m.HighWatermark)
			s.round.Set(tx, max(s.round.Get(tx), m.Round))
			s.fetchDue.Set(tx, !m.More)
		}),

		// The high watermark stays: what is left of the log may still diverge.
		rule.On("HandleFetchResponse Diverging", func(tx *rule.Tx, s *server, m divergingResponse) bool {
			return tx.Given("answers the pending fetch", s.awaits(tx, m))
		}, func(tx *rule.Tx, s *server, m divergingResponse) { s.fetchDue.Set(tx, s.log.Truncate(tx, m.EpochEnd)) }),

		// Probes go on meanwhile, and each repeats the request to the host.
		rule.On("FetchSnapshot", func(tx *rule.Tx, s *server, m snapshotResponse) bool {
			return tx.Given("answers the pending fetch", s.awaits(tx, m))
		}, func(tx *rule.Tx, _ *server, m snapshotResponse) {
			tx.Send(rule.Host, replog.FetchSnapshot{From: tx.From(), Index: m.Index})
		}),

		rule.On("FetchSnapshot installed", func(tx *rule.Tx, s *server, m replog.Install) bool {
			return tx.Given("beyond the high watermark", m.Index > s.log.Committed(tx))
		}, func(tx *rule.Tx, s *server, m replog.Install) { s.install(tx, m) }),

		rule.Upon("SendFetchRequest", func(tx *rule.Tx, s *server) bool {
			return tx.Given("is due", s.fetchDue.Get(tx))
		}, func(tx *rule.Tx, s *server) { s.fetch(tx, false) }),

		rule.Upon("SendFetchRequest again", func(tx *rule.Tx, s *server) bool {
			return tx.Given("a response is overdue", s.is(tx, follower, unattached) && s.retry.Expired(tx))
		}, func(tx *rule.Tx, s *server) { s.fetch(tx, true) }),
	}
}

func (s *server) noteResponse(tx *rule.Tx) {
	s.answered.Set(tx, true)
	s.resetTimeout(tx)
	s.requests.SetLeadership(tx, replog.Leadership{Term: s.epoch(tx), Leader: tx.From(), Known: true})
}

func (s *server) follows(tx *rule.Tx, m response) bool {
	return s.is(tx, follower) && m.head().Epoch == s.epoch(tx)
}

func (s *server) awaits(tx *rule.Tx, m response) bool {
	return s.follows(tx, m) && m.answers() == s.log.Last(tx)
}

// fetch acknowledges the log, so it leaves when that is on disk. An unattached member asks any other,
// whose rejection may name the leader.
func (s *server) fetch(tx *rule.Tx, probe bool) {
	s.fetchDue.Set(tx, false)
	s.resetRetry(tx)
	m := fetchRequest{s.header(tx), s.log.Last(tx), s.log.Committed(tx), s.round.Get(tx), s.answered.Get(tx), probe}
	if s.is(tx, follower) {
		tx.Send(s.quorum.Get(tx).Leader, m)
	} else if others := s.log.Others(tx); len(others) > 0 {
		tx.Send(others[int(s.setup.Random()*float64(len(others)))], m)
	}
}

// install takes a snapshot, which may arrive in any state. Votes for the previous log are dropped.
func (s *server) install(tx *rule.Tx, m replog.Install) {
	s.log.Install(tx, m)
	switch epoch := max(m.Term, m.CommitTerm); {
	case epoch > s.epoch(tx):
		s.transition(tx, unattached, quorumState{epoch, nobody, nobody})
	case s.is(tx, follower):
		s.fetchDue.Set(tx, true)
	case s.is(tx, leader):
		s.resign(tx, nil)
	case s.is(tx, prospective, candidate):
		s.standBy(tx)
	}
}
