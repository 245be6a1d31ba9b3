package pbft

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// invariant sees all that was ever signed, so it covers quorums that no replica has assembled.
func invariant(tx *rule.Tx, members []*State) error {
	for _, s := range members {
		if err := cmp.Or(s.checkVotes(tx), s.checkRound(tx)); err != nil {
			return fmt.Errorf("%v %w", s.Epoch.Self, err)
		}
		for _, other := range members {
			switching := s.byzantine && s.turn(tx).lasting != other.turn(tx).lasting
			if !switching && s.Position(tx) == other.Position(tx) && s.Leader(tx) != other.Leader(tx) {
				return fmt.Errorf("%v and %v follow different leaders at %v", s.Epoch.Self, other.Epoch.Self, s.Position(tx))
			}
		}
	}
	return nil
}

// checkVotes requires that the replica has voted only for valid values, and after a quorum of
// commits only for their value. Its reports must stay true.
func (s *State) checkVotes(tx *rule.Tx) error {
	var chosen []Value
	for round := range s.Position(tx).Round + 1 {
		v, voted := s.firstVotes().Own(tx, s.slot(tx, round))
		switch report, reported := s.reports.Own(tx, s.slot(tx, round+1)); {
		case voted && (v == Value{} || slices.Contains(v.Body[:], host.InvalidPayload)):
			return fmt.Errorf("has voted for the invalid %v", v)
		case voted && len(chosen) > 0 && v != chosen[0]:
			return fmt.Errorf("has voted for %v in round %d, after a quorum has committed %v", v, round, chosen[0])
		case reported && report != s.lastCommit(tx, round+1):
			return fmt.Errorf("has reported %v to round %d, and committed %v", report, round+1, s.lastCommit(tx, round+1))
		}
		chosen = append(chosen, s.commits.Quorums(tx, s.slot(tx, round), s.Quorum)...)
	}
	return nil
}

// checkRound holds what liveness rests on: others can follow the replica into its round, which it
// never leaves backwards, and can vote for what it proposes or votes for.
func (s *State) checkRound(tx *rule.Tx) error {
	at := s.Position(tx)
	if at.Round > 0 && s.complaints.WeightAny(tx, s.slot(tx, at.Round-1)) < s.Quorum {
		return fmt.Errorf("is in round %d without a quorum of complaints", at.Round)
	}
	if _, reported := s.reports.Own(tx, s.slot(tx, at.Round+1)); reported {
		return fmt.Errorf("is back in round %d, which it has left", at.Round)
	}
	if v, proposed := s.proposals.Own(tx, at); proposed && !s.Leads(tx) && s.succession.turnAt(s.last.Get(tx), at, false).leader != s.Epoch.Self {
		return fmt.Errorf("has proposed %v, and is not the leader", v)
	}
	if v, voted := s.firstVotes().Own(tx, at); voted && !s.sound(tx, v) {
		return fmt.Errorf("has voted for %v, which others must refuse", v)
	}
	return nil
}
