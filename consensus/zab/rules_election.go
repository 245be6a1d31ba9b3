package zab

import (
	"slices"

	"github.com/synodkit/synod/consensus/rule"
)

// notificationRules handle the messages of fast leader election.
func notificationRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		// In ZooKeeper a leader that gives up closes its connections.
		rule.On("FollowerShutdown", func(tx *rule.Tx, s *server, m notification) bool {
			return tx.Given("the leader is looking again", s.fromLeader(tx) && m.Clock != s.clock.Get(tx))
		}, func(tx *rule.Tx, s *server, _ notification) { s.look(tx) }).Keep(),

		rule.On("ReceiveNotmsg", func(*rule.Tx, *server, notification) bool { return true },
			func(tx *rule.Tx, s *server, m notification) {
				switch s.role.Get(tx) {
				case leading:
					s.announce(tx, tx.From())
				case looking:
					s.handleNotification(tx, m)
				}
			}),

		// A leader repeats its notification until discovery has succeeded, which repeats all of discovery.
		rule.On("ConnectAndFollowerSendFOLLOWERINFO", func(tx *rule.Tx, s *server, _ elected) bool {
			return tx.Given("has no other leader", s.is(tx, looking) || s.fromLeader(tx))
		}, func(tx *rule.Tx, s *server, m elected) {
			if !s.fromLeader(tx) || m.Clock != s.clock.Get(tx) {
				s.become(tx, following, discovery, m.Clock, m.Vote)
			}
			s.resetTimeout(tx)
			tx.Send(tx.From(), followerInfo{s.accepted.Get(tx).Epoch})
		}),

		rule.On("LeaderShutdown for a rival", func(tx *rule.Tx, s *server, m elected) bool {
			return tx.Given("a better one was elected too", s.leadsIn(tx, discovery) && m.Vote.beats(s.selfVote(tx)))
		}, func(tx *rule.Tx, s *server, _ elected) { s.look(tx) }),
	}
}

func electionRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		// ZooKeeper's members vote for themselves at once. There, one that has the best history but
		// cannot reach a quorum attracts all votes in every round.
		rule.Upon("UpdateProposal", func(tx *rule.Tx, s *server) bool {
			return tx.Given("is better than its vote", s.is(tx, looking) && s.history.Electable(tx) && s.selfVote(tx).beats(s.vote.Get(tx))) &&
				tx.Given("a quorum could follow", s.history.Quorum(tx, func(p rule.Peer) bool { return s.couldFollow(tx, p) }))
		}, func(tx *rule.Tx, s *server) {
			s.vote.Set(tx, s.selfVote(tx))
			s.finalize.Arm(tx, s.setup.Heartbeat)
			s.resetTimeout(tx)
			s.notifyAll(tx)
		}),

		rule.Upon("WaitNewNotmsg", func(tx *rule.Tx, s *server) bool {
			return tx.Given("has won, and no better vote came", s.is(tx, looking) && s.hasWon(tx))
		}, func(tx *rule.Tx, s *server) { s.lead(tx, s.clock.Get(tx)) }),

		rule.Upon("NotmsgTimeout", func(tx *rule.Tx, s *server) bool {
			return tx.Given("is still looking", s.is(tx, looking) && s.tick.Expired(tx))
		}, func(tx *rule.Tx, s *server) { s.notifyAll(tx) }),
	}
}

// look begins the next round of the election.
func (s *server) look(tx *rule.Tx) {
	s.become(tx, looking, election, s.clock.Get(tx)+1, vote{})
	s.notifyAll(tx)
}

func (s *server) lead(tx *rule.Tx, clock uint64) {
	s.become(tx, leading, discovery, clock, s.selfVote(tx))
	s.tick.Arm(tx, s.setup.Heartbeat)
	s.announce(tx, rule.All)
}

func (s *server) announce(tx *rule.Tx, to rule.Peer) {
	tx.Early(to, elected{s.clock.Get(tx), s.selfVote(tx)})
}

// handleNotification is HandleNotmsg.
func (s *server) handleNotification(tx *rule.Tx, m notification) {
	from, changed := tx.From(), m.Clock > s.clock.Get(tx)
	if m.Clock < s.clock.Get(tx) {
		s.notify(tx, from)
		return
	}
	if changed {
		s.become(tx, looking, election, m.Clock, vote{})
	}
	first := s.received.Get(tx, from).Clock == 0
	s.received.Set(tx, from, m)
	if m.Vote.beats(s.vote.Get(tx)) && m.Vote.Leader != s.self {
		s.vote.Set(tx, m.Vote)
		s.resetTimeout(tx)
		changed = true
	}
	if changed {
		s.notifyAll(tx)
	} else if first || !m.Heard {
		s.notify(tx, from)
	}
}

// notify waits for the disk, so that a member whose disk has stalled attracts no votes.
func (s *server) notify(tx *rule.Tx, to rule.Peer) {
	tx.Send(to, notification{s.clock.Get(tx), s.vote.Get(tx), s.summary(tx), s.received.Get(tx, to).Clock != 0})
}

func (s *server) notifyAll(tx *rule.Tx) {
	s.tick.Arm(tx, s.setup.Election/2)
	for _, p := range s.history.Others(tx) {
		s.notify(tx, p)
	}
}

// couldFollow reports whether a member is looking, is connected both ways, and is not ahead.
func (s *server) couldFollow(tx *rule.Tx, p rule.Peer) bool {
	m := s.received.Get(tx, p)
	return m.Heard && m.History.compare(s.summary(tx)) <= 0
}

// hasWon reports whether a quorum votes for this member. Unless all voters do, it waits for a moment.
func (s *server) hasWon(tx *rule.Tx) bool {
	own := s.selfVote(tx)
	agrees := func(p rule.Peer) bool {
		return p == s.self || s.received.Get(tx, p).Vote == own && s.couldFollow(tx, p)
	}
	return s.vote.Get(tx) == own && s.history.Quorum(tx, agrees) &&
		(!slices.ContainsFunc(s.history.Config(tx).Voters, func(p rule.Peer) bool { return !agrees(p) }) || s.finalize.Expired(tx))
}
