package raft

import "github.com/synodkit/synod/consensus/rule"

// Section 3.3: who hears of a newer term enters it.
func ruleNewerTerm() rule.Rule[*server] {
	return rule.On("§3.3 newer term", func(tx *rule.Tx, s *server, m termed) bool {
		return tx.Given("term > currentTerm", m.term() > s.currentTerm.Get(tx))
	}, func(tx *rule.Tx, s *server, m termed) { s.enter(tx, m.term()) }).Keep()
}

// ... and who speaks in an old one is not heard, but told if he leads.
func ruleStale() rule.Rule[*server] {
	return rule.On("§3.3 stale term", func(tx *rule.Tx, s *server, m termed) bool {
		return tx.Given("term < currentTerm", m.term() < s.currentTerm.Get(tx))
	}, func(tx *rule.Tx, s *server, m termed) {
		if _, leads := m.(petition); leads {
			tx.Send(tx.From(), refused{s.currentTerm.Get(tx)})
		}
	})
}

// Section 9.6: who misses a leader asks first whether a majority does. So does a leader that has lost its majority (section 6.2).
func rulePreVote() rule.Rule[*server] {
	return rule.Upon("§9.6 ask before", func(tx *rule.Tx, s *server) bool {
		return tx.Given("a member", s.mayCampaign(tx)) &&
			tx.Given("election timeout", s.election.Expired(tx))
	}, func(tx *rule.Tx, s *server) {
		s.become(tx, hopeful, 0)
		s.votes.Set(tx, SetOf(s.self))
		s.patient(tx)
		s.ask(tx, preVote{s.currentTerm.Get(tx), s.log.Last(tx), s.lastTerm(tx)})
	})
}

// mayCampaign reports whether this server is a member, or may still be one. Until its removal is
// committed it may be the only server with the log to win (section 4.2.2).
func (s *server) mayCampaign(tx *rule.Tx) bool {
	cs := s.configs.Get(tx)
	members := cs[0].All()
	if cs[0].At > s.commitIndex.Get(tx) {
		members |= cs[1].All()
	}
	return members.Has(s.self) && s.status.Get(tx) != joining
}

// ruleForgetLeader makes a server that does not campaign stop naming a leader it no longer hears.
func ruleForgetLeader() rule.Rule[*server] {
	return rule.Upon("§6.2 forget the leader", func(tx *rule.Tx, s *server) bool {
		return tx.Given("follows a leader", s.is(tx, follower) && s.leader.Get(tx) != 0) &&
			tx.Given("election timeout", s.election.Expired(tx))
	}, func(tx *rule.Tx, s *server) { s.become(tx, follower, 0) })
}

// ruleActive counts every answer towards CheckQuorum (section 6.2). On a slow link a heartbeat
// waits behind a whole window of payload, while acknowledgements keep arriving.
func ruleActive() rule.Rule[*server] {
	return rule.On("§6.2 active", func(*rule.Tx, *server, answer) bool { return true }, func(tx *rule.Tx, s *server, _ answer) {
		active := s.active.Get(tx) | SetOf(s.self, tx.From())
		if s.config(tx).quorum(active) {
			active = 0
			s.keepLeading(tx)
		}
		s.active.Set(tx, active)
	}).Keep()
}

func (s *server) keepLeading(tx *rule.Tx) {
	s.election.Arm(tx, s.options.Election)
	s.loyalty.Arm(tx, s.options.Election)
}

func ruleWouldVote() rule.Rule[*server] {
	return rule.On("§9.6 would vote", func(tx *rule.Tx, s *server, m preVote) bool {
		return tx.Given("no leader is heard of", !s.loyal(tx)) &&
			tx.Given("term >= currentTerm", m.Term >= s.currentTerm.Get(tx)) &&
			tx.Given("its log is as up to date", s.mayVote(tx, m.Last) && s.upToDate(tx, m.Last, m.LastTerm))
	}, func(tx *rule.Tx, _ *server, m preVote) { tx.Send(tx.From(), preVoted{m.Term}) })
}

func rulePreVoted() rule.Rule[*server] {
	return rule.On("§9.6 count", func(tx *rule.Tx, s *server, m preVoted) bool {
		return tx.Given("role = hopeful", s.is(tx, hopeful)) &&
			tx.Given("for this term", m.Term == s.currentTerm.Get(tx))
	}, func(tx *rule.Tx, s *server, _ preVoted) { s.votes.Set(tx, s.votes.Get(tx)|SetOf(tx.From())) })
}

// Section 3.4: an election.
func ruleStand() rule.Rule[*server] {
	return rule.Upon("§3.4 stand", func(tx *rule.Tx, s *server) bool {
		return tx.Given("role = hopeful", s.is(tx, hopeful)) &&
			tx.Given("a majority would vote", s.config(tx).quorum(s.votes.Get(tx)))
	}, func(tx *rule.Tx, s *server) { s.stand(tx, false) })
}

// Sections 3.4, 3.6.1 and 4.2.3: a vote is refused as long as there is a leader, unless it has asked for the election itself.
func ruleVote() rule.Rule[*server] {
	return rule.On("§3.4 vote", func(tx *rule.Tx, s *server, m requestVote) bool {
		return tx.Given("no leader is heard of, or it asks", m.Told || !s.loyal(tx)) &&
			tx.Given("term >= currentTerm", m.Term >= s.currentTerm.Get(tx)) &&
			tx.Given("votedFor is null or the candidate", m.Term > s.currentTerm.Get(tx) || s.votedFor.Get(tx)&^SetOf(tx.From()) == 0) &&
			tx.Given("its log is as up to date", s.mayVote(tx, m.Last) && s.upToDate(tx, m.Last, m.LastTerm))
	}, func(tx *rule.Tx, s *server, m requestVote) {
		if m.Term != s.currentTerm.Get(tx) {
			s.enter(tx, m.Term)
		}
		s.joined(tx)
		s.votedFor.Set(tx, SetOf(tx.From()))
		s.patient(tx)
		tx.Send(tx.From(), voted{m.Term})
	})
}

func ruleVoted() rule.Rule[*server] {
	return rule.On("§3.4 count", func(tx *rule.Tx, s *server, _ voted) bool {
		return tx.Given("role = candidate", s.is(tx, candidate))
	}, func(tx *rule.Tx, s *server, _ voted) { s.votes.Set(tx, s.votes.Get(tx)|SetOf(tx.From())) })
}

// The first entry of a leader is empty: with it, everything before is committed (section 6.4).
func ruleLead() rule.Rule[*server] {
	return rule.Upon("§3.4 lead", func(tx *rule.Tx, s *server) bool {
		return tx.Given("role = candidate", s.is(tx, candidate)) &&
			tx.Given("votes of a majority", s.config(tx).quorum(s.votes.Get(tx)))
	}, func(tx *rule.Tx, s *server) {
		s.become(tx, leader, SetOf(s.self))
		for _, p := range s.peers {
			p.Set(tx, progress{Next: s.log.Last(tx) + 1})
		}
		s.round.Set(tx, 1)
		s.append(tx, Entry{Term: s.currentTerm.Get(tx)})
		s.election.Arm(tx, s.options.Election)
		s.announce.Arm(tx, s.options.Election)
		s.heartbeat.Arm(tx, s.options.Heartbeat)
	})
}

// Section 3.10: the leader asks for an election.
func ruleTimeoutNow() rule.Rule[*server] {
	return rule.On("§3.10 timeout now", func(*rule.Tx, *server, timeoutNow) bool { return true }, func(tx *rule.Tx, s *server, _ timeoutNow) { s.stand(tx, true) })
}

// Who asks for a vote in vain may be in an old term.
func ruleRefuse() rule.Rule[*server] {
	return rule.On("§3.3 refuse", func(*rule.Tx, *server, petition) bool { return true },
		func(tx *rule.Tx, s *server, _ petition) { tx.Send(tx.From(), refused{s.currentTerm.Get(tx)}) })
}
