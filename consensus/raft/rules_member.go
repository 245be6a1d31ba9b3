package raft

import (
	"cmp"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// Section 4.2.1: servers that join get the log first, so that nothing has to wait for them.
func ruleChange() rule.Rule[*server] {
	return rule.On("§4.2.1 change", func(tx *rule.Tx, s *server, m replog.Reconfigure) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("no errand", s.errand.Get(tx).For == 0) &&
			tx.Given("somebody is left", len(m.Voters) > 0) &&
			tx.Given("the last change is over", s.config(tx).Old == 0 && s.config(tx).At <= s.commitIndex.Get(tx))
	}, func(tx *rule.Tx, s *server, m replog.Reconfigure) {
		round, voters := s.askAll(tx), SetOf(m.Voters...)
		s.errand.Set(tx, errand{ID: m.ID, For: voters, Upto: s.log.Last(tx), Round: round, Ready: SetOf(s.self)})
		s.patience.Arm(tx, catchUpElections*s.options.Election)
		s.forgetProgress(tx, voters&^s.config(tx).All()&^s.members.Get(tx), round)
	})
}

// forgetProgress starts over with servers that join, whose numbers may have been other servers'.
func (s *server) forgetProgress(tx *rule.Tx, joiners Servers, round uint64) {
	for _, p := range s.list(joiners) {
		s.peers[p].Set(tx, progress{Next: s.peers[p].Get(tx).Next, Since: round, Probing: true})
	}
}

// Section 4.3: the joint configuration.
func ruleJoint() rule.Rule[*server] {
	return rule.Upon("§4.3 join", func(tx *rule.Tx, s *server) bool {
		return tx.Given("a change is asked for, and who joins has the log", s.readyToChange(tx))
	}, func(tx *rule.Tx, s *server) {
		e := s.errand.Get(tx)
		s.errand.Set(tx, errand{})
		s.append(tx, Entry{Term: s.currentTerm.Get(tx), ID: e.ID, Config: &Configuration{New: e.For, Old: s.config(tx).New}})
	})
}

func ruleLeaveJoint() rule.Rule[*server] {
	return rule.Upon("§4.3 leave", func(tx *rule.Tx, s *server) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("joint", s.config(tx).Old != 0) &&
			tx.Given("committed", s.config(tx).At <= s.commitIndex.Get(tx))
	}, func(tx *rule.Tx, s *server) {
		c := s.config(tx)
		e, _ := s.log.At(tx, c.At)
		s.append(tx, Entry{Term: s.currentTerm.Get(tx), ID: e.ID, Config: &Configuration{New: c.New}})
	})
}

// Section 4.2.2: a leader that is no member any more has led until that was committed.
func ruleRemoved() rule.Rule[*server] {
	return rule.Upon("§4.2.2 removed", func(tx *rule.Tx, s *server) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("no member, and that is committed", !s.config(tx).All().Has(s.self) && s.config(tx).At <= s.commitIndex.Get(tx))
	}, func(tx *rule.Tx, s *server) { s.become(tx, follower, 0) })
}

// Section 3.10: to hand over, the leader takes nothing new from when the other has answered until it has everything.
func ruleTransfer() rule.Rule[*server] {
	return rule.On("§3.10 transfer", func(tx *rule.Tx, s *server, m replog.Transfer) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("no errand", s.errand.Get(tx).For == 0) &&
			tx.Given("to another member", m.To != s.self && s.config(tx).New.Has(m.To))
	}, func(tx *rule.Tx, s *server, m replog.Transfer) {
		s.errand.Set(tx, errand{ID: m.ID, For: SetOf(m.To), Hand: true, Upto: s.log.Last(tx), Round: s.askAll(tx)})
		s.patience.Arm(tx, s.options.Election)
	})
}

func ruleHandOver() rule.Rule[*server] {
	return rule.Upon("§3.10 hand over", func(tx *rule.Tx, s *server) bool {
		return tx.Given("a transfer is asked for, and the other has the log", s.readyToHandOver(tx)) &&
			tx.Given("all is committed", s.commitIndex.Get(tx) == s.log.Last(tx))
	}, func(tx *rule.Tx, s *server) {
		for _, to := range s.errand.Get(tx).For.List() {
			tx.Send(to, timeoutNow{s.currentTerm.Get(tx)})
		}
		tx.Send(rule.Host, replog.HandedOver{ID: s.errand.Get(tx).ID, Term: uint64(s.currentTerm.Get(tx))})
		s.become(tx, follower, 0)
		s.patient(tx)
	})
}

func ruleGiveUp() rule.Rule[*server] {
	return rule.Upon("§3.10 give up", func(tx *rule.Tx, s *server) bool {
		return tx.Given("an errand waits for too long", s.errand.Get(tx).For != 0 && s.patience.Expired(tx))
	}, func(tx *rule.Tx, s *server) {
		e := s.errand.Get(tx)
		tx.Send(rule.Host, declined(e.ID, replog.ErrUnreachable, "gave up waiting for %v", cmp.Or(e.For&^e.Ready, e.For)))
		s.errand.Set(tx, errand{})
	})
}

// noteReady records that a server has shown, since a change or transfer was requested, that it is up
// and has the log. Only an answer to AppendEntries counts, because that makes a joining server a voter.
func (s *server) noteReady(tx *rule.Tx, m appended, p *progress) {
	e := s.errand.Get(tx)
	if e.For.Has(tx.From()) && m.Match >= e.Upto && m.Round >= e.Round && m.Round > p.SnapshotRound {
		e.Ready |= SetOf(tx.From())
		s.errand.Set(tx, e)
	}
}

// commitFor returns the commit index to tell a server. A joining server votes once it has all that
// it is told is committed. That must be so by the time it is ready, even if it stays behind under load.
func (s *server) commitFor(tx *rule.Tx, to rule.Peer) Index {
	if e := s.errand.Get(tx); (e.For &^ e.Ready &^ s.config(tx).All()).Has(to) {
		return min(s.commitIndex.Get(tx), e.Upto)
	}
	return s.commitIndex.Get(tx)
}

// readyToChange reports whether a change is requested, and all joining servers and a majority of
// the new members are ready. Without that majority the joint configuration would halt the cluster.
func (s *server) readyToChange(tx *rule.Tx) bool {
	e := s.errand.Get(tx)
	return !e.Hand && majority(e.For, e.Ready) && e.For&^s.config(tx).All()&^e.Ready == 0
}

// handingOver reports whether the target of a transfer has answered.
func (s *server) handingOver(tx *rule.Tx) bool {
	e := s.errand.Get(tx)
	return e.Hand && e.Ready != 0
}

func (s *server) readyToHandOver(tx *rule.Tx) bool {
	return s.handingOver(tx) && s.peers[s.list(s.errand.Get(tx).For)[0]].Get(tx).Match == s.log.Last(tx)
}
