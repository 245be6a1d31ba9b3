package jolteon

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// invariant sees all that was ever signed, so it covers certificates that no replica has assembled.
func invariant(tx *rule.Tx, members []*state) error {
	s, last := members[0], uint64(0)
	for _, m := range members {
		last = max(last, m.round.Get(tx), m.high.Get(tx).Round)
	}
	certified := []block{genesis(s.epoch)}
	for round := uint64(1); round <= last; round++ {
		certified = append(certified, s.votes.Quorums(tx, round, paperQuorum(s))...)
	}
	final, err := s.checkCertified(tx, certified)
	for _, m := range members {
		err = cmp.Or(err, m.checkRound(tx, certified), m.checkVote(tx), m.checkTimeouts(tx))
		if b := m.committed.Get(tx); err == nil && b.Round > final {
			err = fmt.Errorf("%v has committed %v, which no certificate proves", m.epoch.Self, b)
		}
	}
	return err
}

// checkCertified requires that the certified blocks are a tree with at most one block per round, and
// that each extends the final blocks of earlier rounds, as must any block that a TC justifies. It
// returns the round of the last final block.
func (s *state) checkCertified(tx *rule.Tx, certified []block) (final uint64, err error) {
	for i, b := range certified[1:] {
		switch parent := indexOfRound(certified, b.ParentRound); {
		case b.Round == certified[i].Round:
			return 0, fmt.Errorf("both %v and %v have a QC", certified[i], b)
		case parent < 0 || b.Parent != certified[parent].ID() || b.Height != certified[parent].Height+1:
			return 0, fmt.Errorf("%v has a QC, and is not the child of a certified block", b)
		case b.ParentRound < final:
			return 0, fmt.Errorf("%v has a QC, and does not extend the final block of round %d", b, final)
		case !mayFollow(tx, s, b):
			return 0, fmt.Errorf("%v has a QC, and skips rounds without a TC that allows it", b)
		case s.orderVotes.Weight(tx, b.Round, b) >= paperQuorum(s):
			final = b.Round
		case b.Round == b.ParentRound+1:
			final = b.ParentRound
		}
		if final > 0 && timedOutBelow(tx, s, b.Round, final-1) {
			return 0, fmt.Errorf("a TC of round %d lets the next leader skip the final block of round %d", b.Round, final)
		}
	}
	return final, nil
}

// checkRound holds what liveness rests on: other replicas can follow this one into its round, and
// can vote for its proposal.
func (s *state) checkRound(tx *rule.Tx, certified []block) error {
	round := s.round.Get(tx)
	if high := s.high.Get(tx); high.Round >= round {
		return fmt.Errorf("%v is in round %d with the QC of %v, so others would refuse its timeout", s.epoch.Self, round, high)
	}
	if indexOfRound(certified, round-1) < 0 && !timedOutBelow(tx, s, round-1, round) {
		return fmt.Errorf("%v is in round %d, and the round before has no certificate", s.epoch.Self, round)
	}
	b, proposed := s.proposals.Own(tx, round)
	parent := indexOfRound(certified, b.ParentRound)
	if proposed && (parent < 0 || s.election.leader(certified[parent], round, b.Excluded.lasting()) != s.epoch.Self || !mayFollow(tx, s, b)) {
		return fmt.Errorf("%v has proposed %v, which others must refuse", s.epoch.Self, b)
	}
	return nil
}

// checkVote requires that the replica's vote is for a valid payload, and that a timeout would report
// the QC that the vote builds on.
func (s *state) checkVote(tx *rule.Tx) error {
	switch b, _ := s.votes.Own(tx, s.round.Get(tx)); {
	case slices.Contains(b.Body[:], host.InvalidPayload):
		return fmt.Errorf("%v has voted for the invalid %v", s.epoch.Self, b)
	case b.ParentRound > s.high.Get(tx).Round:
		return fmt.Errorf("%v has voted for %v, and is not locked on its parent", s.epoch.Self, b)
	}
	return nil
}

func indexOfRound(blocks []block, round uint64) int {
	return slices.IndexFunc(blocks, func(b block) bool { return b.Round == round })
}

// checkTimeouts requires that each timeout reports the QCs on which the replica has voted up to its round.
func (s *state) checkTimeouts(tx *rule.Tx) error {
	var promised uint64
	for round := uint64(1); round <= s.round.Get(tx); round++ {
		voted, _ := s.votes.Own(tx, round)
		ordered, _ := s.orderVotes.Own(tx, round)
		promised = max(promised, voted.ParentRound, ordered.Round)
		if reported, ok := s.timeouts.Own(tx, round); ok && reported < promised {
			return fmt.Errorf("%v has voted on the QC of round %d, and its timeout of round %d reports only %d", s.epoch.Self, promised, round, reported)
		}
	}
	return nil
}

// paperQuorum is more than two thirds of the weight. Invariants share no threshold or predicate with
// the rules, so that a mistake in one cannot hide itself.
func paperQuorum(s *state) uint64 { return uint64(s.epoch.Members.Total())*2/3 + 1 }

// timedOutBelow reports whether a quorum has timed out in a round with no QC above highest.
func timedOutBelow(tx *rule.Tx, s *state, round, highest uint64) bool {
	return s.timeouts.WeightWhere(tx, round, func(reported uint64) bool { return reported <= highest }) >= paperQuorum(s)
}

// mayFollow is the paper's condition on the parent of a block that gets a vote.
func mayFollow(tx *rule.Tx, s *state, b block) bool {
	return b.Round == b.ParentRound+1 || timedOutBelow(tx, s, b.Round-1, b.ParentRound)
}
