package kraft

import (
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// voteRules answer and count votes. Observers answer too: they may be voters without knowing it yet.
func voteRules() []rule.Rule[*server] {
	answer := func(granted bool) func(*rule.Tx, *server, voteRequest) {
		return func(tx *rule.Tx, s *server, m voteRequest) {
			tx.Send(tx.From(), voteResponse{s.header(tx), m.PreVote, granted})
		}
	}
	return []rule.Rule[*server]{
		rule.On("HandleVoteRequest GrantPreVote", func(tx *rule.Tx, s *server, m voteRequest) bool {
			return tx.Given("is a pre-vote in this epoch", m.PreVote && m.Epoch == s.epoch(tx)) &&
				tx.Given("has no working leader or better log", s.header(tx).Leader == nobody && m.Last.Compare(s.log.Last(tx)) >= 0)
		}, answer(true)),

		rule.On("HandleVoteRequest GrantVote", func(tx *rule.Tx, s *server, m voteRequest) bool {
			return tx.Given("is a vote in this epoch", !m.PreVote && m.Epoch == s.epoch(tx)) &&
				tx.Given("has no other vote or leader", s.mayVoteFor(tx, tx.From())) &&
				tx.Given("the candidate's log is as recent", m.Last.Compare(s.log.Last(tx)) >= 0)
		}, func(tx *rule.Tx, s *server, m voteRequest) {
			if q := s.quorum.Get(tx); q.VotedFor != tx.From() {
				q.VotedFor = tx.From()
				s.quorum.Set(tx, q)
				s.resetTimeout(tx)
			}
			answer(true)(tx, s, m)
		}),

		rule.On("HandleVoteRequest refuse", func(*rule.Tx, *server, voteRequest) bool { return true }, answer(false)),

		rule.On("HandleVoteResponse", func(tx *rule.Tx, s *server, m voteResponse) bool {
			return tx.Given("is granted in this epoch", m.Granted && m.Epoch == s.epoch(tx)) &&
				tx.Given("is of the kind asked for", m.PreVote && s.is(tx, prospective) || !m.PreVote && s.is(tx, candidate))
		}, func(tx *rule.Tx, s *server, _ voteResponse) { s.support.Set(tx, tx.From(), true) }),
	}
}

func (s *server) mayVoteFor(tx *rule.Tx, p rule.Peer) bool {
	q := s.quorum.Get(tx)
	return s.is(tx, unattached, prospective) && (q.VotedFor == p || q.VotedFor == nobody && q.Leader == nobody)
}

func campaignRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.Upon("ConcludePreVote won", func(tx *rule.Tx, s *server) bool {
			return tx.Given("has pre-votes of a majority", s.is(tx, prospective) && s.hasMajority(tx))
		}, func(tx *rule.Tx, s *server) { s.campaign(tx) }),

		rule.Upon("ConcludePreVote lost", func(tx *rule.Tx, s *server) bool {
			return tx.Given("has waited for pre-votes", s.is(tx, prospective) && s.timeout.Expired(tx))
		}, func(tx *rule.Tx, s *server) { s.standBy(tx) }),

		rule.Upon("BecomeLeader", func(tx *rule.Tx, s *server) bool {
			return tx.Given("is a candidate", s.is(tx, candidate)) &&
				tx.Given("has votes of a majority", s.hasMajority(tx))
		}, func(tx *rule.Tx, s *server) { s.lead(tx) }),

		rule.Upon("SendRequestVote again", func(tx *rule.Tx, s *server) bool {
			return tx.Given("votes are overdue", s.is(tx, prospective, candidate) && s.retry.Expired(tx))
		}, func(tx *rule.Tx, s *server) { s.requestVotes(tx) }),
	}
}

func (s *server) campaign(tx *rule.Tx) {
	s.transition(tx, candidate, quorumState{s.epoch(tx) + 1, s.self, nobody})
	s.requestVotes(tx)
}

func (s *server) requestVotes(tx *rule.Tx) {
	s.resetRetry(tx)
	for _, p := range s.log.Config(tx).Voters {
		if p != s.self && !s.support.Get(tx, p) {
			tx.Send(p, voteRequest{s.header(tx), s.is(tx, prospective), s.log.Last(tx)})
		}
	}
}

// lead begins the epoch with an empty entry, Kafka's LeaderChange record.
func (s *server) lead(tx *rule.Tx) {
	epoch := s.epoch(tx)
	s.transition(tx, leader, quorumState{epoch, s.self, s.self})
	s.timeout.Arm(tx, 3*s.setup.Election) // the first fetches that count take two round trips and three writes
	s.report.Arm(tx, s.setup.Heartbeat)
	s.epochStart.Set(tx, s.log.Last(tx).Index)
	s.log.Append(tx, replog.Entry{Term: epoch})
	s.requests.SetLeadership(tx, replog.Leadership{Term: epoch, Leader: s.self, Known: true})
	s.send(tx, rule.All, beginQuorumEpoch{s.header(tx)})
}
