package dag

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

func invariant(tx *rule.Tx, members []*State) (err error) {
	for _, s := range members {
		err = cmp.Or(err, s.checkGraph(tx), s.checkRound(tx))
		for _, other := range members {
			err = cmp.Or(err, s.checkVerdicts(tx, other), s.checkEarlyVote(tx, other))
		}
	}
	return err
}

// checkGraph requires that whatever may still be ordered is valid and complete.
func (s *State) checkGraph(tx *rule.Tx) error {
	for commits := s.unapplied.Get(tx); len(commits) > 1; commits = commits[1:] {
		if commits[1].Height <= commits[0].Height { // the graph lacks what has been ordered
			return fmt.Errorf("%v has gone back to height %d", s.Epoch.Self, commits[1].Height)
		}
	}
	g, c := s.Graph(tx), s.committed.Get(tx)
	open := func(r Ref) bool { return r.Round >= c.Horizon && r.Round > c.Ordered[r.Author] }
	missing := func(r Ref) bool { v := g.Find(r); return open(r) && (v == nil || !v.Accepted) }
	for _, v := range s.near(tx, func(v *Vertex) bool { return v.Accepted && open(v.Ref) }) {
		if slices.Contains(v.Batch[:], host.InvalidPayload) || slices.ContainsFunc(v.Parents, missing) {
			return fmt.Errorf("%v has accepted %v without a valid batch or without its history", s.Epoch.Self, v)
		}
	}
	return nil
}

// checkRound holds what liveness rests on: the member takes part in each undecided wave, with a
// header that the others admit.
func (s *State) checkRound(tx *rule.Tx) error {
	round, last := s.round.Get(tx), s.proposed.Get(tx)
	if round > last+1 && round > s.committed.Get(tx).Round+s.Wave {
		return fmt.Errorf("%v has jumped from round %d to %d, over an undecided wave", s.Epoch.Self, last, round)
	}
	if round > max(last, s.top.Get(tx)+1) {
		return fmt.Errorf("%v has entered round %d, and the round before has no quorum", s.Epoch.Self, round)
	}
	held := slices.ContainsFunc(s.Graph(tx).Round(last), func(v *Vertex) bool { return v.Author == s.Epoch.Self })
	if !held && s.phase.Get(tx) != recovering && !s.committed.Get(tx).settled(Ref{Round: last, Author: s.Epoch.Self}) {
		return fmt.Errorf("%v has lost its header of round %d, which a quorum may need", s.Epoch.Self, last)
	}
	if h, ok := s.headers.Own(tx, last); ok {
		own := Signed{Author: s.Epoch.Self, Slot: last, Value: h}
		return cmp.Or(CheckHeader(s.Epoch, own), checkParents(s, NewVertex(own)))
	}
	return nil
}

// checkVerdicts requires that the other member has decided each slot alike, and would come to a
// direct verdict from any anchor.
func (s *State) checkVerdicts(tx *rule.Tx, other *State) error {
	for _, v := range s.verdicts.Get(tx) {
		if leader, decided := other.verdict(tx, v.Slot); decided && leader != v.Leader {
			return fmt.Errorf("slot %v is %v at %v and %v at %v", v.Slot, v.Leader, s.Epoch.Self, leader, other.Epoch.Self)
		}
		if !v.Direct && !anchored(tx, s, v.Slot) {
			return fmt.Errorf("%v has decided slot %v without an anchor", s.Epoch.Self, v.Slot)
		}
		if !v.Direct || v.Slot.Round <= other.committed.Get(tx).Round {
			continue
		}
		for _, anchor := range other.Graph(tx).Round(s.lastRound(v.Slot) + 1) {
			if anchor.Accepted && other.seenFrom(other.Graph(tx), anchor.Ref, v.Slot) != v.Leader {
				return fmt.Errorf("%v has decided slot %v directly, and the anchor %v contradicts that", s.Epoch.Self, v.Slot, anchor)
			}
		}
	}
	return nil
}

// checkEarlyVote requires that only the real commit of a height can get a certificate.
func (s *State) checkEarlyVote(tx *rule.Tx, other *State) error {
	expected, committed := s.expected.Get(tx), other.committed.Get(tx)
	if expected.Height != committed.Height || slices.Equal(expected.Leaders, committed.Leaders) {
		return nil
	}
	if _, vote := s.proof(expected); len(s.commitVotes.Quorums(tx, vote, paperQuorum(s))) > 0 {
		return fmt.Errorf("height %d is certified with %v and committed with %v", expected.Height, expected.Leaders, committed.Leaders)
	}
	return nil
}

// anchored reports whether the first slot after a slot's wave that is not skipped is committed.
func anchored(tx *rule.Tx, s *State, slot Slot) bool {
	for round := slot.Round + s.Wave; ; round++ {
		for _, later := range s.slotsOf(round) {
			if leader, decided := s.verdict(tx, later); !decided || leader != (Ref{}) {
				return decided
			}
		}
	}
}

// paperQuorum is more than two thirds of the weight. Invariants share no threshold or predicate with
// the rules, so that a mistake in one cannot hide itself.
func paperQuorum(s *State) uint64 { return uint64(s.Epoch.Members.Total())*2/3 + 1 }

// checkParents requires links to a quorum of the round before.
func checkParents(s *State, v Vertex) error {
	var weight uint64
	for member := range s.Epoch.Members.Len() {
		if slices.ContainsFunc(v.Parents, func(p Ref) bool { return int(p.Author) == member && p.Round+1 == v.Round }) {
			weight += uint64(s.Epoch.Members.At(member).Weight)
		}
	}
	if v.Round > 1 && weight < paperQuorum(s) {
		return fmt.Errorf("%v links to a weight of %d in the round before, and the quorum is %d", v.Ref, weight, paperQuorum(s))
	}
	return nil
}
