package raft

import (
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// Section 3.5: a client's command enters the log.
func ruleClient[M Propose | replog.Propose]() rule.Rule[*server] {
	return rule.On("§3.5 propose", func(tx *rule.Tx, s *server, m M) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("not handing over", !s.handingOver(tx)) &&
			tx.Given("room", s.log.Last(tx) < s.commitIndex.Get(tx)+uncommittedMax && len(Propose(m).Data) <= s.options.EntryBytes)
	}, func(tx *rule.Tx, s *server, m M) {
		s.log.Append(tx, Entry{Term: s.currentTerm.Get(tx), ID: Propose(m).ID, Data: Propose(m).Data})
	})
}

// audience is everybody to whom a leader speaks: the others in the configuration, learners, and who is to join.
func audience(tx *rule.Tx, s *server) []rule.Peer {
	return s.list((s.config(tx).All() | s.members.Get(tx) | s.errand.Get(tx).For) &^ SetOf(s.self))
}

// Entries leave when there are any, without waiting for answers (section 10.2.2).
func ruleAppendEntries() rule.Rule[*server] {
	return rule.For("§3.5 AppendEntries", audience, func(tx *rule.Tx, s *server, to rule.Peer) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("something to say", s.owes(tx, to)) &&
			tx.Given("prev is known", s.reaches(tx, s.peers[to].Get(tx).Next))
	}, func(tx *rule.Tx, s *server, to rule.Peer) {
		p := s.peers[to].Get(tx)
		m := appendEntries{Term: s.currentTerm.Get(tx), Prev: p.Next - 1, Commit: s.commitFor(tx, to)}
		m.PrevTerm, _ = s.termAt(tx, m.Prev)
		n, bytes := s.fit(&p, s.sendable(tx, to, p.Next, uncommittedMax))
		m.Entries = s.log.From(tx, p.Next, n)
		if r := s.round.Get(tx); p.Asked < r || n > 0 {
			p.Asked, m.Round = r, r
		}
		p.Next, p.Told = p.Next+n, s.commitIndex.Get(tx)
		s.sent(tx, &p, bytes)
		if p.Next > s.log.Last(tx) {
			p.Snapshot = 0
		}
		s.peers[to].Set(tx, p)
		s.say(tx, to, m)
	})
}

func ruleAccept() rule.Rule[*server] {
	return rule.On("§3.5 accept", func(tx *rule.Tx, s *server, m appendEntries) bool {
		return tx.Given("the entry at prev is the same", s.agrees(tx, m.Prev, m.PrevTerm))
	}, func(tx *rule.Tx, s *server, m appendEntries) {
		s.follow(tx)
		at, es := m.Prev, m.Entries
		for len(es) > 0 && s.agrees(tx, at+1, es[0].Term) {
			at, es = at+1, es[1:]
		}
		if len(es) > 0 {
			s.truncate(tx, at)
			s.append(tx, es...)
		}
		match := m.Prev + uint64(len(m.Entries))
		if c := min(m.Commit, match); c > s.commitIndex.Get(tx) {
			s.commitIndex.Set(tx, c)
		}
		if match >= m.Commit {
			s.joined(tx)
		}
		if len(m.Entries) > 0 || m.Round > 0 { // else nobody waits for it
			tx.Send(tx.From(), appended{m.Term, match, m.Round})
		}
	})
}

func ruleConflict() rule.Rule[*server] {
	return rule.On("§3.5 conflict", func(*rule.Tx, *server, appendEntries) bool { return true }, func(tx *rule.Tx, s *server, m appendEntries) {
		s.follow(tx)
		last := min(m.Prev, s.log.Last(tx))
		if last == m.Prev { // the whole term is in doubt
			for t, _ := s.termAt(tx, last); last > s.commitIndex.Get(tx) && s.agrees(tx, last, t); {
				last--
			}
		}
		tx.Send(tx.From(), conflict{m.Term, m.Prev, last, m.Round})
	})
}

// answer is what a leader hears of its log from others.
type answer interface{ round() uint64 }

func (m appended) round() uint64 { return m.Round }
func (m conflict) round() uint64 { return m.Round }
func (m received) round() uint64 { return m.Round }

// A former leader ignores replies, and a leader ignores those sent before their sender joined.
// The answer of ruleArriving has no round, and claims nothing that could be outdated.
func ruleLate() rule.Rule[*server] {
	return rule.On("§3.5 late answer", func(tx *rule.Tx, s *server, m answer) bool {
		return tx.Given("role != leader", !s.is(tx, leader) ||
			m.round() < s.peers[tx.From()].Get(tx).Since && m != answer(appended{Term: s.currentTerm.Get(tx)}))
	}, func(*rule.Tx, *server, answer) {})
}

func ruleAppended() rule.Rule[*server] {
	return rule.On("§3.5 appended", func(*rule.Tx, *server, appended) bool { return true }, func(tx *rule.Tx, s *server, m appended) {
		p := s.peers[tx.From()].Get(tx)
		if m.Match > p.Match {
			s.advanced(tx, tx.From(), &p)
		}
		s.noteReady(tx, m, &p)
		p.Match, p.Heard = max(p.Match, m.Match), max(p.Heard, m.Round)
		if p.Next <= m.Match+1 {
			p.Next = p.Match + 1
			if s.reaches(tx, p.Next) { // otherwise pieces are in flight
				s.arrived(tx, &p)
			}
		}
		s.peers[tx.From()].Set(tx, p)
	})
}

// After a conflict one message finds out where the logs agree, before more is sent.
func ruleConflicted() rule.Rule[*server] {
	return rule.On("§3.5 go back", func(*rule.Tx, *server, conflict) bool { return true }, func(tx *rule.Tx, s *server, m conflict) {
		if m.Last == 0 && m.Round == 0 {
			return // an empty log is filled after the next heartbeat, whose round ruleAcked needs
		}
		p := s.peers[tx.From()].Get(tx)
		p.Heard = max(p.Heard, m.Round)
		// Other conflicts are outdated, or from a server that has lost data and would reject a probe too.
		if m.Prev > p.Match && s.reaches(tx, p.Next) && (!p.Probing || m.Prev == p.Next-1) {
			p.Next = max(p.Match, min(m.Last, p.Next-1)) + 1
			p.Asked, p.Probing, p.Flight, p.Window = 0, true, 0, windowMin
		}
		s.peers[tx.From()].Set(tx, p)
	})
}

// Section 3.6.2: entries of older terms are committed with one of the current term, never by counting alone.
func ruleCommit() rule.Rule[*server] {
	return rule.Upon("§3.6.2 commit", func(tx *rule.Tx, s *server) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("a majority has more", s.log.Last(tx) > s.commitIndex.Get(tx) && s.stored(tx) > s.commitIndex.Get(tx)) &&
			tx.Given("of the current term", s.ofThisTerm(tx, s.stored(tx)))
	}, func(tx *rule.Tx, s *server) {
		s.commitIndex.Set(tx, s.stored(tx))
		if !s.news.Armed(tx) || s.news.Expired(tx) {
			s.news.Arm(tx, s.options.Heartbeat/10)
		}
	})
}

func ruleApply() rule.Rule[*server] {
	return rule.Upon("§3.5 apply", func(tx *rule.Tx, s *server) bool {
		return tx.Given("commitIndex > lastApplied", s.commitIndex.Get(tx) > s.lastApplied.Get(tx))
	}, func(tx *rule.Tx, s *server) {
		from, to := s.lastApplied.Get(tx)+1, s.commitIndex.Get(tx)
		s.lastApplied.Set(tx, to)
		s.reportCommitted(tx, from, s.log.From(tx, from, to-from+1))
	})
}
