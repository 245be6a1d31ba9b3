package dag

import (
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

const (
	// A member that falls a whole round behind the quorum is not awaited for so many rounds. They
	// outlast a block, because a slow member catches up while the others wait for the next slot.
	slowRounds = spanMax
	// After so many rounds without a commit, all leaders are awaited and the timeout grows.
	stalledRounds = 12
)

// ruleRecover puts the member's stored headers back into the graph (Core::open in Mysticeti).
func ruleRecover() rule.Rule[*State] {
	return rule.On("Recover",
		func(tx *rule.Tx, _ *State, m host.Applied) bool { return tx.Given("after a start", m.Restored) },
		func(tx *rule.Tx, s *State, m host.Applied) {
			s.beginNewGraph(tx, m.Height)
			for round := s.firstStored(tx, m.Height); round <= s.proposed.Get(tx); round++ {
				if h, ok := s.headers.Own(tx, round); ok {
					s.add(tx, Signed{Author: s.Epoch.Self, Slot: round, Value: h}, Stored)
				}
			}
			s.enter(tx, s.proposed.Get(tx), done)
		}).Keep()
}

func (s *State) enter(tx *rule.Tx, round uint64, p phase) {
	s.round.Set(tx, round)
	s.phase.Set(tx, p)
	leader := s.first((round + s.Period - 1) / s.Period)
	tx.Early(rule.Host, host.Entered{View: host.View{Round: round}, Leader: leader, Idle: p == idle})
}

// ruleAdvance enters a round after a quorum (the threshold clock in Mysticeti, Narwhal's proposer).
// Unlike the originals, a member leaves out only rounds whose wave is decided. If it jumped freely,
// Byzantine members could keep every leader one supporter short.
func ruleAdvance() rule.Rule[*State] {
	return rule.For("Advance",
		func(tx *rule.Tx, s *State) []uint64 {
			return slices.Compact([]uint64{s.top.Get(tx) + 1, s.committed.Get(tx).Round + s.Jump, s.proposed.Get(tx) + 1})
		},
		func(tx *rule.Tx, s *State, round uint64) bool {
			return tx.Given("a later round", round > max(s.round.Get(tx), s.committed.Get(tx).Round)) &&
				tx.Given("not waiting for the host", s.phase.Get(tx) != recovering && s.phase.Get(tx) != building) &&
				tx.Given("restricted jump", !s.Epoch.Voting() || round <= s.jumpLimit(tx)) &&
				tx.Given("2f+1 parents", s.hasQuorum(tx, round-1))
		},
		func(tx *rule.Tx, s *State, round uint64) {
			s.enter(tx, round, idle)
			s.noteSlowMembers(tx, round)
			s.timer.Arm(tx, s.Epoch.Pace.Timeout(s.stalledFor(tx)))
		})
}

func (s *State) jumpLimit(tx *rule.Tx) uint64 {
	return max(s.proposed.Get(tx)+1, s.committed.Get(tx).Round+s.Jump)
}

func (s *State) stalledFor(tx *rule.Tx) uint64 {
	round, last := s.round.Get(tx), s.committed.Get(tx)
	if last.Tick > 0 { // leaders may have committed without closing a decision
		last.Round += spanMax
	}
	return round - min(round, last.Round+stalledRounds)
}

// ruleWakeOnWork begins a round for the member's own sake. The originals are never idle.
func ruleWakeOnWork() rule.Rule[*State] {
	return rule.On("WakeOnWork",
		func(tx *rule.Tx, s *State, _ host.Work) bool { return tx.Given("idle", s.phase.Get(tx) == idle) },
		func(tx *rule.Tx, s *State, _ host.Work) { s.enter(tx, s.round.Get(tx), awake) })
}

// ruleWakeOnHeader joins a round that another member has begun. The originals are never idle.
func ruleWakeOnHeader() rule.Rule[*State] {
	valid := func(v *Vertex) bool { return v.Accepted || v.State == Stored }
	return rule.Upon("WakeOnHeader",
		func(tx *rule.Tx, s *State) bool {
			return tx.Given("idle", s.phase.Get(tx) == idle) &&
				tx.Given("a header of the round", slices.ContainsFunc(s.Graph(tx).Round(s.round.Get(tx)), valid))
		},
		func(tx *rule.Tx, s *State) { s.enter(tx, s.round.Get(tx), awake) })
}

// ruleBuild asks for a batch once a header would help the leaders, or has waited long enough
// (ready_new_block in Mysticeti, update_leader and enough_votes in Narwhal's proposer).
func ruleBuild() rule.Rule[*State] {
	return rule.Upon("Build",
		func(tx *rule.Tx, s *State) bool {
			return tx.Given("awake", s.Epoch.Voting() && s.phase.Get(tx) == awake) &&
				tx.Given("parents not pruned", s.hasQuorum(tx, s.round.Get(tx)-1)) &&
				tx.Given("ready or timed out", s.ready(tx) || s.timer.Expired(tx))
		},
		func(tx *rule.Tx, s *State) {
			s.phase.Set(tx, building)
			s.draft.Set(tx, s.parents(tx))
			s.timer.Stop(tx)
			build := host.Build{Token: token(s.round.Get(tx), s.Epoch.Self)}
			if s.Epoch.Version >= weightedFrom {
				build.SlotBytes = int(s.batchBytesMax(s.round.Get(tx), s.Epoch.Self))
			}
			tx.Early(rule.Host, build)
		})
}

func (s *State) parents(tx *rule.Tx) []Ref {
	g := s.Graph(tx)
	parents := g.parents(s.round.Get(tx), len(s.weights))
	if s.round.Get(tx) == 2 && s.reopened() {
		current := slices.DeleteFunc(slices.Clone(parents), func(p Ref) bool { return g.Find(p).Version == 0 })
		if s.Weight(g.Round(1), func(v *Vertex) bool { return slices.Contains(current, v.Ref) }) >= s.Quorum {
			return current
		}
	}
	return parents
}

// reopened reports whether the graph follows a change of members, under version 1. A leader of its
// first round then closes a decision only with a header of version 0. A Byzantine one could thus keep
// all other batches out while the members change in every block, so such headers get no early link.
func (s *State) reopened() bool { return s.Epoch.Version > 0 && s.Epoch.First > 1 }

// ready reports whether a header made now links to the member's last one, to the leaders of the
// previous round, and to enough votes on those of the round before that.
func (s *State) ready(tx *rule.Tx) bool {
	g, round := s.Graph(tx), s.round.Get(tx)
	if slices.ContainsFunc(g.Round(s.proposed.Get(tx)), func(v *Vertex) bool { return v.Author == s.Epoch.Self && !v.Accepted }) {
		return false
	}
	if round == 2 && s.reopened() {
		return !slices.ContainsFunc(s.parents(tx), func(p Ref) bool { return g.Find(p).Version == 0 })
	}
	if round < 2 || s.top.Get(tx) >= round { // a quorum has done the waiting
		return true
	}
	draft := &Vertex{Parents: s.parents(tx)}
	return !slices.ContainsFunc(s.slotsOf(round-1), func(slot Slot) bool { return draft.Vote(slot).Round == 0 && s.awaits(tx, slot) }) &&
		!slices.ContainsFunc(s.slotsOf(round-2), func(slot Slot) bool { return s.awaits(tx, slot) && !s.HasVotes(s.Committee, g, draft, slot) })
}

// awaits reports whether a slot is worth a timeout. A leader that is down thus costs one, and not
// one for each of its turns.
func (s *State) awaits(tx *rule.Tx, slot Slot) bool {
	timely := s.round.Get(tx) > s.slowUntil.Get(tx)[slot.Leader]
	return (timely || s.stalledFor(tx) > 0) && slot.Round > s.committed.Get(tx).Round
}

// noteSlowMembers marks those that have no vertex in the two rounds before the one that begins.
func (s *State) noteSlowMembers(tx *rule.Tx, round uint64) {
	newest, until := slices.Clone(s.committed.Get(tx).Ordered), slices.Clone(s.slowUntil.Get(tx))
	for _, p := range s.Graph(tx).parents(round+1, len(newest)) {
		newest[p.Author] = max(newest[p.Author], p.Round)
	}
	for member := range until {
		if newest[member]+2 < round {
			until[member] = round + slowRounds
		}
	}
	s.slowUntil.Set(tx, until)
}

// rulePropose signs the header (try_new_block in Mysticeti, make_header in Narwhal).
func rulePropose() rule.Rule[*State] {
	return rule.On("Propose", always[host.Built], func(tx *rule.Tx, s *State, m host.Built) {
		round, parents := s.round.Get(tx), s.draft.Get(tx)
		if s.hasQuorum(tx, round-1) { // else a commit has pruned them meanwhile
			parents = s.parents(tx)
		}
		h := NewHeader(m.Body, m.Bytes, parents)
		if s.Epoch.Version > 0 {
			h = h.WithTick(m.Tick)
		}
		if s.Epoch.Version >= weightedFrom {
			h = h.WithWeights()
		}
		s.headers.Say(tx, round, h)
		s.add(tx, Signed{Author: s.Epoch.Self, Slot: round, Value: h}, Stored)
		s.proposed.Set(tx, round)
		s.phase.Set(tx, done)
		s.draft.Set(tx, nil)
	})
}
