package dag

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// phase is how far a member has got with the header of its round.
type phase uint8

const (
	recovering phase = iota // the host has not reported the last decision yet
	idle
	awake
	building
	done
)

// State is the shared part of one replica's state in one epoch.
type State struct {
	*Protocol
	Committee
	Epoch host.Epoch

	// OnHeader, if set, is told of each header, even if the last commit has made it obsolete.
	OnHeader func(tx *rule.Tx, r Ref)
	// OnPrune, if set, is told the round below which the protocol's own pools are of no use.
	OnPrune func(tx *rule.Tx, floor uint64)

	// Durable. The host replays the headers of the other members after a restart.
	proposed    *rule.Var[uint64]
	headers     *rule.Pool[uint64, Header] // only the member's own
	commitVotes *rule.Pool[CommitVote, struct{}]

	graph     *rule.Var[Graph]
	top       *rule.Var[uint64]    // the highest round with a quorum of accepted vertices
	verdicts  *rule.Var[[]verdict] // by slot
	committed *rule.Var[Commit]
	unapplied *rule.Var[[]Commit]
	expected  *rule.Var[Commit] // the last that got an early vote

	round *rule.Var[uint64]
	phase *rule.Var[phase]
	draft *rule.Var[[]Ref] // the parents when the batch was requested
	timer *rule.Timer

	slowUntil *rule.Var[[]uint64] // by member, the last round in which it is not awaited as a leader
}

// NewState declares the shared state.
func (p *Protocol) NewState(space *rule.Space, e host.Epoch) *State {
	return &State{
		Protocol: p, Committee: newCommittee(e), Epoch: e,

		proposed:    rule.Durable(space, "proposed round", uint64(0)),
		headers:     p.header.Pool(space, e),
		commitVotes: p.commitVote.Pool(space, e),

		graph:     rule.Volatile[Graph](space, "graph", nil),
		top:       rule.Volatile(space, "quorum round", uint64(0)),
		verdicts:  rule.Volatile[[]verdict](space, "verdicts", nil),
		committed: rule.Volatile(space, "committed", Commit{Height: e.First - 1, Ordered: make([]uint64, e.Members.Len())}),
		unapplied: rule.Volatile[[]Commit](space, "unapplied", nil),
		expected:  rule.Volatile(space, "expected", Commit{}),

		round: rule.Volatile(space, "round", uint64(0)),
		phase: rule.Volatile(space, "phase", recovering),
		draft: rule.Volatile[[]Ref](space, "draft", nil),
		timer: space.Timer("leader timer"),

		slowUntil: rule.Volatile(space, "slow until", make([]uint64, e.Members.Len())),
	}
}

// Graph returns the vertices that the replica holds.
func (s *State) Graph(tx *rule.Tx) Graph { return s.graph.Get(tx) }

func (s *State) slotsOf(round uint64) []Slot { return s.slots(s.Committee, round) }

func (s *State) hasQuorum(tx *rule.Tx, round uint64) bool {
	return round == 0 || s.Weight(s.Graph(tx).Round(round), nil) >= s.Quorum
}

func always[M any](*rule.Tx, *State, M) bool { return true }
