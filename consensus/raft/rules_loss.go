package raft

import (
	"fmt"
	"math"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// An emptied store looks like a new one, so only other servers can tell that data was lost. They
// send two kinds of notice, and the receiver compares them with its log. Both are encoded as a
// received message whose Index no snapshot has.
const (
	// seenNotice has in Offset the servers that are known to have stored an entry. It holds in
	// every term, so its Term is 0.
	seenNotice Index = math.MaxUint64 - iota
	// ackedNotice answers a rejection by a member that has stored an entry before. Offset is the
	// last index that the member has acknowledged in Term, and Round is that of the rejection.
	ackedNotice
)

// rejection is the last AppendEntries that this server has rejected since it started. Needing a
// snapshot counts as a rejection too.
type rejection struct {
	Term       Term
	FirstRound uint64 // of the first rejection in Term
	Prev       Index
	PrevTerm   Term
}

// ruleAnnounceSeen tells the members which servers have stored an entry, whenever there is a new
// one and now and then, so that this knowledge outlives the leader.
func ruleAnnounceSeen() rule.Rule[*server] {
	return rule.Upon("data loss: announce servers with a log", func(tx *rule.Tx, s *server) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("there is a new one, or it is time", s.newlySeen(tx) != 0 || s.announce.Expired(tx))
	}, func(tx *rule.Tx, s *server) {
		s.see(tx, s.newlySeen(tx))
		s.announce.Arm(tx, 10*s.options.Election)
		for _, p := range s.list(s.config(tx).All() &^ SetOf(s.self)) {
			s.tellSeen(tx, p)
		}
	})
}

// ruleSeen stops a member of the first configuration that has no log but is known to have had one.
// A server that reuses a number starts without a configuration, so old notices cannot stop it.
func ruleSeen() rule.Rule[*server] {
	return rule.On("data loss: servers with a log", func(tx *rule.Tx, _ *server, m received) bool {
		return tx.Given("a seen notice", m.Index == seenNotice)
	}, func(tx *rule.Tx, s *server, m received) {
		s.see(tx, Servers(m.Offset))
		if Servers(m.Offset).Has(s.self) && s.log.Last(tx) == 0 && s.config(tx).New.Has(s.self) {
			s.haltAsLost(tx, fmt.Sprintf("its log is empty, but server %d knows that it had entries", tx.From()))
		}
	})
}

// ruleEmptyCandidate sends a notice to a server that campaigns with an empty log.
func ruleEmptyCandidate() rule.Rule[*server] {
	return rule.On("data loss: candidate without a log", func(tx *rule.Tx, _ *server, m preVote) bool {
		return tx.Given("its log is empty", m.Last == 0)
	}, func(tx *rule.Tx, s *server, _ preVote) { s.tellSeen(tx, tx.From()) }).Keep()
}

// ruleSuspect reminds a member of what it has acknowledged if its answer suggests that it has
// forgotten. The leader cannot be sure, because the answer may have been delayed.
func ruleSuspect() rule.Rule[*server] {
	return rule.On("data loss: suspect", func(tx *rule.Tx, s *server, m answer) bool {
		return tx.Given("a member may have had more", s.suspicious(tx, m) && s.counted(tx, tx.From()))
	}, func(tx *rule.Tx, s *server, m answer) {
		s.say(tx, tx.From(), received{s.currentTerm.Get(tx), ackedNotice, s.peers[tx.From()].Get(tx).Match, m.round()})
	}).Keep()
}

// counted reports whether the leader relies on a server's log: that of a voter, or of a learner
// that has acknowledged entries in this term.
func (s *server) counted(tx *rule.Tx, p rule.Peer) bool {
	return s.config(tx).All().Has(p) || s.members.Get(tx).Has(p) && s.peers[p].Get(tx).Match > 0
}

func (s *server) suspicious(tx *rule.Tx, m answer) bool {
	switch m := m.(type) {
	case conflict:
		return m.Prev <= s.peers[tx.From()].Get(tx).Match || m.Last == 0 && s.seen.Get(tx).Has(tx.From())
	case received:
		return m.Offset == 0 && s.seen.Get(tx).Has(tx.From())
	}
	return false
}

// ruleRejected records for ruleAcked what the leader has sent, if ruleAccept has not taken it.
func ruleRejected() rule.Rule[*server] {
	return rule.On("data loss: note a rejection", func(*rule.Tx, *server, petition) bool { return true }, func(tx *rule.Tx, s *server, m petition) {
		var r rejection
		switch m := m.(type) {
		case appendEntries:
			r = rejection{m.Term, m.Round, m.Prev, m.PrevTerm}
		case installSnapshot:
			r = rejection{Term: m.Term, FirstRound: m.Round}
		default:
			return
		}
		if was := s.rejected.Get(tx); was.Term == r.Term && was.FirstRound != 0 {
			r.FirstRound = was.FirstRound
		}
		s.rejected.Set(tx, r)
	}).Keep()
}

// ruleAcked stops a server that lacks an entry it has acknowledged. A notice from before its first
// rejection may be meant for an earlier server with the same number.
func ruleAcked() rule.Rule[*server] {
	return rule.On("data loss: acknowledged entries", func(tx *rule.Tx, _ *server, m received) bool {
		return tx.Given("an acked notice", m.Index == ackedNotice)
	}, func(tx *rule.Tx, s *server, m received) {
		r, acked := s.rejected.Get(tx), max(m.Offset, 1)
		if r.Term != m.Term || r.FirstRound == 0 || m.Round < r.FirstRound {
			return
		}
		if s.log.Last(tx) < acked || r.Prev <= m.Offset && !s.agrees(tx, r.Prev, r.PrevTerm) {
			s.haltAsLost(tx, fmt.Sprintf("it lacks entry %d, which server %d knows it has acknowledged", acked, tx.From()))
		}
	})
}

// newlySeen returns the members that the leader knows to have a log but has not recorded yet.
func (s *server) newlySeen(tx *rule.Tx) (set Servers) {
	for _, p := range s.list(s.config(tx).All() &^ s.seen.Get(tx)) {
		if s.peers[p].Get(tx).Match > 0 || p == s.self && s.log.Synced(tx) > 0 {
			set |= SetOf(p)
		}
	}
	return set
}

func (s *server) see(tx *rule.Tx, set Servers) {
	if seen := s.seen.Get(tx); set&^seen != 0 {
		s.seen.Set(tx, seen|set)
	}
}

// tellSeen sends a seenNotice to a member. It is true whether or not this server has stored it.
func (s *server) tellSeen(tx *rule.Tx, to rule.Peer) {
	if seen := s.seen.Get(tx); seen != 0 && s.config(tx).All().Has(to) {
		tx.Early(to, received{Index: seenNotice, Offset: uint64(seen)})
	}
}

// haltAsLost also marks the store, so that a restart does not get past the refusal.
func (s *server) haltAsLost(tx *rule.Tx, evidence string) {
	s.status.Set(tx, lost)
	s.halt(tx, s.dataLost(evidence))
}

func (s *server) dataLost(evidence string) error {
	if s.hosting == protocolHost {
		return fmt.Errorf("%w: %s; remove this member, then add it again with an empty store and Join", replog.ErrDataLost, evidence)
	}
	if s.hosting == replicaHost {
		return fmt.Errorf("%w: %s; recover this member from a copy of another one's store (host.Recover)", ErrDataLost, evidence)
	}
	return fmt.Errorf("%w: %s; remove server %d, start it with an empty store and no Options.Servers, then add it again",
		ErrDataLost, evidence, s.self)
}
