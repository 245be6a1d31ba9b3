package raft

import (
	"fmt"

	"github.com/synodkit/synod/consensus/rule"
)

// status says whether a server's store entitles it to take part in elections. Its values are stored.
type status uint8

const (
	unrecorded status = iota // the store is new, or v0.1.0 wrote it, the last release without a status
	voter
	joining // began with an empty store outside the first configuration, and has not caught up
	lost    // lacks entries that it has acknowledged
)

// Section 3.8: after a start the state machine begins with the last snapshot. Whoever has just started may have promised a leader not to vote.
func ruleStart() rule.Rule[*server] {
	return rule.Upon("§3.8 start", func(tx *rule.Tx, s *server) bool {
		return tx.Given("after a start", !s.started.Get(tx))
	}, func(tx *rule.Tx, s *server) { s.start(tx) })
}

// ruleStartFirst starts the server ahead of a message that arrived before its first turn. A turn
// handles messages first, so the server would otherwise vote during a lease that it has granted.
func ruleStartFirst() rule.Rule[*server] {
	return rule.On("host: start before any message", func(tx *rule.Tx, s *server, _ any) bool {
		return tx.Given("after a start", !s.started.Get(tx))
	}, func(tx *rule.Tx, s *server, _ any) { s.start(tx) }).Keep()
}

// ruleHalted drops all messages from other servers once this one has refused to take part.
func ruleHalted() rule.Rule[*server] {
	return rule.On("host: halted", func(tx *rule.Tx, s *server, _ any) bool {
		return tx.Given("halted, and from a server", s.halted.Get(tx) && tx.From() != rule.Host)
	}, func(*rule.Tx, *server, any) {})
}

func (s *server) start(tx *rule.Tx) {
	s.started.Set(tx, true)
	if err := s.checkStore(tx); err != nil {
		s.halt(tx, err)
		return
	}
	if s.currentTerm.Get(tx) > 0 {
		// A killed process leaves writes that can be read but are not synced. This write syncs
		// them before any is acknowledged.
		s.currentTerm.Set(tx, s.currentTerm.Get(tx))
	}
	if snap := s.snapshot.Get(tx); snap.Index > 0 && !s.large.missing(tx) {
		s.commitIndex.Set(tx, snap.Index)
		s.lastApplied.Set(tx, snap.Index)
		s.reportSnapshot(tx, snap)
	}
	s.reportConfig(tx)
	s.loyalty.Arm(tx, s.options.Election)
	s.patient(tx)
}

// halt stops taking part for good, and tells the host why.
func (s *server) halt(tx *rule.Tx, err error) {
	s.halted.Set(tx, true)
	s.become(tx, follower, 0)
	s.election.Stop(tx)
	s.reportHalt(tx, err)
}

// checkStore returns an error if the server must not run on its store. A store that has been used
// but has no status may lack the first configuration: checkStore records it, from the snapshot if
// there is one, and otherwise from Options.Servers unless the last vote contradicts that.
func (s *server) checkStore(tx *rule.Tx) error {
	if s.status.Get(tx) == lost {
		return s.dataLost("an earlier run found acknowledged entries missing from this store")
	}
	if s.status.Get(tx) != unrecorded || s.currentTerm.Get(tx) == 0 {
		return nil
	}
	first, snap, self := s.config(tx), s.snapshot.Get(tx), SetOf(s.self)
	campaigned := s.votedFor.Get(tx) == self
	switch {
	case first.At > 0: // a membership change has stored the configuration
	case snap.Index > 0:
		s.storeFirst(tx, snap.Config)
	case campaigned && !first.New.Has(s.self), !campaigned && first.New == self:
		return fmt.Errorf("%w: Servers is %v, but server %d wrote this store with other members: start it once with the original Servers",
			ErrConfig, first.New, s.self)
	case first.New == 0:
		return nil // a later start may still name the members
	default:
		s.storeFirst(tx, first.Configuration)
	}
	s.status.Set(tx, voter)
	return nil
}

// setTerm enters term t. Entering the first term makes Options.Servers durable, in the same write
// as the first vote or entry. Until then a mistaken option can be corrected.
func (s *server) setTerm(tx *rule.Tx, t Term) {
	if s.currentTerm.Get(tx) == 0 {
		first := s.config(tx)
		s.storeFirst(tx, first.Configuration)
		if first.New.Has(s.self) {
			s.status.Set(tx, voter)
		} else {
			s.status.Set(tx, joining)
		}
	}
	s.currentTerm.Set(tx, t)
	s.incoming.Set(tx, Snapshot{}) // another leader may encode the same state differently
}

func (s *server) storeFirst(tx *rule.Tx, c Configuration) {
	s.setConfigs(tx, [2]placed{{Configuration: c}, {Configuration: c}})
}

// mayVote reports whether this server may vote for a candidate whose log ends at last. A joining
// server may have the number of a removed one, which a candidate with an outdated configuration
// would count. So it abstains until it has caught up, except in a new cluster's first election.
func (s *server) mayVote(tx *rule.Tx, last Index) bool {
	joins := s.status.Get(tx) == joining || s.currentTerm.Get(tx) == 0 && !s.config(tx).New.Has(s.self)
	return !joins || last == 0
}

// joined makes a joining server a voter.
func (s *server) joined(tx *rule.Tx) {
	if s.status.Get(tx) == joining {
		s.status.Set(tx, voter)
	}
}
