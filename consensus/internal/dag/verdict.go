package dag

import (
	"slices"

	"github.com/synodkit/synod/consensus/rule"
)

// verdict is the decision on a slot.
type verdict struct {
	Slot   Slot
	Leader Ref // zero if the slot is skipped
	Direct bool
}

func searchVerdict(all []verdict, slot Slot) (int, bool) {
	return slices.BinarySearchFunc(all, slot, func(v verdict, s Slot) int { return v.Slot.compare(s) })
}

func (s *State) verdict(tx *rule.Tx, slot Slot) (leader Ref, decided bool) {
	all := s.verdicts.Get(tx)
	if i, found := searchVerdict(all, slot); found {
		return all[i].Leader, true
	}
	return Ref{}, false
}

func (s *State) record(tx *rule.Tx, v verdict) {
	i, _ := searchVerdict(s.verdicts.Get(tx), v.Slot)
	s.verdicts.Set(tx, slices.Insert(slices.Clip(s.verdicts.Get(tx)), i, v))
}

// Undecided returns the open slots that may have votes.
func (s *State) Undecided(tx *rule.Tx) (open []Slot) {
	for round := s.committed.Get(tx).Round + 1; round <= s.top.Get(tx); round++ {
		for _, slot := range s.slotsOf(round) {
			if _, decided := s.verdict(tx, slot); !decided {
				open = append(open, slot)
			}
		}
	}
	return open
}

func (s *State) lastRound(slot Slot) uint64 { return slot.Round + s.Wave - 1 }

// Supported reports whether members of this weight support the slot's leader. No two vertices of a
// slot have any support, since that takes a quorum of votes.
func (s *State) Supported(tx *rule.Tx, slot Slot, weight uint64) bool {
	g := s.Graph(tx)
	last := g.Round(s.lastRound(slot))
	return s.Weight(last, nil) >= weight &&
		s.Weight(last, func(v *Vertex) bool { return s.Supports(s.Committee, g, v, slot).Round != 0 }) >= weight
}

// supportedBy returns the leader's vertex that one of these supports, or the zero Ref.
func (s *State) supportedBy(g Graph, vertices []*Vertex, slot Slot) Ref {
	for _, v := range vertices {
		if v.Accepted && v.Round == s.lastRound(slot) {
			if leader := s.Supports(s.Committee, g, v, slot); leader.Round != 0 {
				return leader
			}
		}
	}
	return Ref{}
}

// CommitDirectly decides a slot for the vertex that has support.
func (s *State) CommitDirectly(tx *rule.Tx, slot Slot) {
	g := s.Graph(tx)
	s.record(tx, verdict{slot, s.supportedBy(g, g.Round(s.lastRound(slot)), slot), true})
}

// SkipDirectly decides that a slot stays empty.
func (s *State) SkipDirectly(tx *rule.Tx, slot Slot) { s.record(tx, verdict{Slot: slot, Direct: true}) }

// Anchor returns the leader of the first slot after this one's wave that is not skipped, and whether
// that slot is decided.
func (s *State) Anchor(tx *rule.Tx, slot Slot) (anchor Ref, decided bool) {
	for round := s.lastRound(slot) + 1; ; round++ {
		for _, later := range s.slotsOf(round) {
			if anchor, decided = s.verdict(tx, later); !decided || anchor.Round != 0 {
				return anchor, decided
			}
		}
	}
}

// DecideByAnchor commits a slot if strong links lead from its anchor to a supporter, and otherwise
// skips it.
func (s *State) DecideByAnchor(tx *rule.Tx, slot Slot) {
	anchor, _ := s.Anchor(tx, slot)
	s.record(tx, verdict{Slot: slot, Leader: s.seenFrom(s.Graph(tx), anchor, slot)})
}

func (s *State) seenFrom(g Graph, anchor Ref, slot Slot) Ref {
	strong := func(from, to Ref) bool { return to.Round+1 == from.Round && to.Round >= s.lastRound(slot) }
	return s.supportedBy(g, g.walk([]Ref{anchor}, strong), slot)
}

// nextLeaders returns the committed leaders of the next round that closes a decision. It returns nil
// if a slot up to that round is undecided. With early, a slot that the member supports counts as committed.
func (s *State) nextLeaders(tx *rule.Tx, early bool) (leaders []Ref) {
	last := s.committed.Get(tx)
	closes := func(leader Ref) bool { return last.closedBy(s.Graph(tx), leader) }
	for round := last.Round + 1; !slices.ContainsFunc(leaders, closes); round++ {
		leaders = leaders[:0]
		for _, slot := range s.slotsOf(round) {
			leader, decided := s.verdict(tx, slot)
			if !decided && early {
				if own := s.Graph(tx).acceptedBy(s.Epoch.Self, s.lastRound(slot)); own != nil {
					leader = s.Supports(s.Committee, s.Graph(tx), own, slot)
				}
			}
			if leader.Round != 0 {
				leaders = append(leaders, leader)
			} else if !decided {
				return nil
			}
		}
	}
	return leaders
}
