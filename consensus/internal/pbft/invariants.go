package pbft

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// safety sees all that was ever signed, so it covers quorums that no replica has assembled.
func safety(tx *rule.Tx, members []*State) error {
	for _, s := range members {
		if err := cmp.Or(s.checkVotes(tx), s.checkRound(tx)); err != nil {
			return fmt.Errorf("%v %w", s.Epoch.Self, err)
		}
	}
	return nil
}

// invariant adds to safety that members agree on the leader, and that no other proposes.
func invariant(tx *rule.Tx, members []*State) error {
	for _, s := range members {
		if v, proposed := s.proposals.Own(tx, s.Position(tx)); proposed && s.Leader(tx) != s.Epoch.Self {
			return fmt.Errorf("%v has proposed %v, and is not the leader", s.Epoch.Self, v)
		}
		for _, other := range members {
			if s.Position(tx) == other.Position(tx) && s.Leader(tx) != other.Leader(tx) {
				return fmt.Errorf("%v and %v follow different leaders at %v", s.Epoch.Self, other.Epoch.Self, s.Position(tx))
			}
		}
	}
	return safety(tx, members)
}

// checkVotes requires that the replica has voted only for valid values, and after a quorum of
// commits only for their value. Its reports must stay true.
func (s *State) checkVotes(tx *rule.Tx) error {
	var chosen []Value
	var committed Vote
	for round := range s.Position(tx).Round + 1 {
		if v, ok := s.commits.Own(tx, s.slot(tx, round)); ok {
			committed = Vote{round + 1, v}
			if s.byzantine && s.prepares.Weight(tx, s.slot(tx, round), v) < paperQuorum(s) {
				return fmt.Errorf("has committed %v without a quorum of prepares", committed)
			}
		}
		v, voted := s.firstVotes().Own(tx, s.slot(tx, round))
		switch report, reported := s.reports.Own(tx, s.slot(tx, round+1)); {
		case voted && (v == Value{} || slices.Contains(v.Body[:], host.InvalidPayload)):
			return fmt.Errorf("has voted for the invalid %v", v)
		case voted && len(chosen) > 0 && v != chosen[0]:
			return fmt.Errorf("has voted for %v in round %d, after a quorum has committed %v", v, round, chosen[0])
		case reported && report != committed:
			return fmt.Errorf("has reported %v to round %d, and committed %v", report, round+1, committed)
		}
		chosen = append(chosen, s.commits.Quorums(tx, s.slot(tx, round), paperQuorum(s))...)
	}
	return nil
}

// checkRound holds what liveness rests on: others can follow the replica into its round, which it
// never leaves backwards, and can vote for what it proposes or votes for.
func (s *State) checkRound(tx *rule.Tx) error {
	at := s.Position(tx)
	if at.Round > 0 && s.complaints.WeightAny(tx, s.slot(tx, at.Round-1)) < paperQuorum(s) {
		return fmt.Errorf("is in round %d without a quorum of complaints", at.Round)
	}
	if _, reported := s.reports.Own(tx, s.slot(tx, at.Round+1)); reported {
		return fmt.Errorf("is back in round %d, which it has left", at.Round)
	}
	if v, voted := s.firstVotes().Own(tx, at); voted && !reportsAllow(tx, s, at, v) {
		return fmt.Errorf("has voted for %v, which others must refuse", v)
	}
	return nil
}

// reportsAllow is what every policy must require of a value after a leader change. A new one needs a
// quorum that has committed nothing. An old one needs a round in which it got a vote, and a quorum
// that has committed nothing else since.
func reportsAllow(tx *rule.Tx, s *State, at host.View, v Value) bool {
	reported := func(ok func(Vote) bool) bool { return s.reports.WeightWhere(tx, at, ok) >= paperQuorum(s) }
	for round := range at.Round {
		if s.firstVotes().Weight(tx, s.slot(tx, round), v) > 0 && reported(func(r Vote) bool { return r.Timestamp <= round || r.Value == v }) {
			return true
		}
	}
	return at.Round == 0 || v.Round == at.Round && reported(func(r Vote) bool { return r.Timestamp == 0 })
}

// paperQuorum is more than two thirds of the weight, or more than half if members only crash.
// Invariants share no threshold or predicate with the rules, so that a mistake in one cannot hide itself.
func paperQuorum(s *State) uint64 {
	total := uint64(s.Epoch.Members.Total())
	if s.byzantine {
		return total*2/3 + 1
	}
	return total/2 + 1
}
