package tendermint

import (
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Bounds say how large a world is: one height of validators 0, 1, 2, which are correct, and 3, which is faulty and has said everything.
type Bounds struct {
	Rounds   int
	Values   int  // that may be proposed and are valid
	Invalid  bool // and one that is not
	Proposes int  // the round in which the faulty validator is the proposer; NoRound: never
	Crashes  int
	Starts   bool   // validators begin by waiting for work
	Silent   bool   // the faulty validator says nothing, and applications wait to be told of the decision
	Turns    bool   // a step is a turn, as in production: what is looked for is whether all can decide
	Forget   string // a Var that a crash forgets, although it is to be durable: a planted mistake

	// Heights, if not 0, models so many heights with the host, the timers and the domains of a replica.
	// The faulty validator then proposes in round Proposes and every second round after it. Such a
	// model is for explore.Walk.
	Heights int
}

// faultyPeer is the last of four.
const faultyPeer rule.Peer = 3

// World is algorithm 1 with its surroundings, for package explore. Its invariants are agreement, validity and what the paper's lemmas say
// of single states. A validator that says two things in one place is an error by itself.
//
//go:noinline
func World(b Bounds) rule.World[*Machine] { return opaque.World[Machine](newWorld(b)) }

// modelBounds has the methods of the model, whose types importers of Bounds would compile again.
type modelBounds Bounds

func newWorld(bounds Bounds) rule.World[*machine] {
	b := modelBounds(bounds)
	c := settings{set: fourEqual(), share: consensus.TwoThirds, leader: b.leader, height: 1, facts: saidFacts(), first: initial{propose, true, !b.Silent}}
	if b.Starts {
		c.first.step = waiting
	}
	w := rule.World[*machine]{
		Table:           table(c, b.domains().bindings()),
		Forget:          b.Forget,
		Peers:           []rule.Peer{0, 1, 2},
		Crashes:         b.Crashes,
		Turns:           b.Turns,
		MessagesMax:     64,
		UntrackedTimers: true,
		Goal:            allDecided,
		Bound: func(tx *rule.Tx, ms []*machine) bool {
			for _, m := range ms {
				if int(m.round.Get(tx)) >= b.Rounds {
					return false
				}
			}
			return true
		},
	}
	if !b.Silent {
		w.Faulty = []rule.Peer{faultyPeer}
	}
	if !b.Turns {
		w.Invariant, w.Lemmas = b.promises, lemmas{b}.check
	}
	if b.Heights > 0 {
		return b.hosted(w, c)
	}
	return w
}

func fourEqual() *consensus.Set {
	var ms []consensus.Member
	for i := range 4 {
		ms = append(ms, consensus.Member{ID: consensus.ID(fmt.Sprint(i)), Weight: 1})
	}
	s, err := consensus.NewSet(ms...)
	if err != nil {
		panic(err)
	}
	return s
}

// leader is the correct validators in turn, but for one round.
func (b modelBounds) leader(_ Height, r Round) rule.Peer {
	switch {
	case int(r) == b.Proposes, b.Heights > 0 && b.Proposes >= 0 && int(r) > b.Proposes && (int(r)-b.Proposes)%2 == 0:
		return faultyPeer
	case b.Proposes == 0:
		return rule.Peer(r-1) % faultyPeer
	}
	return rule.Peer(r) % faultyPeer
}

// domains stand for the contents of the pool in exploration, where a faulty proposer has said everything.
type domains struct {
	fresh  []said   // with validRound -1: each value once
	old    [][]said // by round, with a validRound before it: nobody lets in any other
	ready  []said   // what getValue() may give
	rounds []Round
	both   []roundSaid
}

func fixed[B any](all []B) domain[B] { return func(*rule.Tx, *machine) []B { return all } }

func (d *domains) bindings() bindings {
	return bindings{
		proposable: func(tx *rule.Tx, m *machine) []said {
			if m.valid.Get(tx).none() {
				return d.ready
			}
			return proposable(tx, m)
		},
		old:   func(tx *rule.Tx, m *machine) []said { return d.old[min(int(m.round.Get(tx)), len(d.old)-1)] },
		fresh: fixed(d.fresh), proposals: fixed(d.fresh),
		earlier: fixed(d.both), everProposed: fixed(d.both), decidedIn: fixed(d.rounds), later: fixed(d.rounds),
	}
}

func (b modelBounds) domains() *domains {
	d := &domains{}
	n, rounds := b.Values, Round(b.Rounds)
	if b.Invalid {
		n++
	}
	for v := range n {
		d.fresh = append(d.fresh, said{Value{byte(v + 1)}, NoRound, v == b.Values})
	}
	d.ready = d.fresh[:b.Values]
	d.old = [][]said{nil}
	for vr := range rounds {
		var of []said
		for _, s := range d.fresh {
			s.ValidRound = vr
			of = append(of, s)
		}
		d.old = append(d.old, slices.Concat(d.old[vr], of))
	}
	if b.Turns {
		rounds++ // who skips without a reason leaves the world
	}
	for r := range rounds {
		d.rounds = append(d.rounds, r)
		for _, s := range d.fresh {
			d.both = append(d.both, roundSaid{r, s})
		}
	}
	return d
}

func allDecided(tx *rule.Tx, ms []*machine) bool {
	for _, m := range ms {
		if m.decided.Get(tx) == (Value{}) {
			return false
		}
	}
	return true
}

// ErrAgreement is the violation that matters.
var (
	ErrAgreement = errors.New("agreement: two correct validators decide differently")
	errValidity  = errors.New("validity: a value that is not valid is decided")
	errUntrue    = errors.New("service: an application is told of a decision that is none")
	errUntold    = errors.New("service: a validator goes on, and its application never hears of the decision")
	errRefused   = errors.New("accountability: a correct validator says what others refuse as a violation")
)

func (b modelBounds) promises(tx *rule.Tx, ms []*machine) error {
	var first Value
	for _, m := range ms {
		switch d := m.decided.Get(tx); {
		case d == Value{} && (b.Silent || b.Heights > 0) && m.told.Get(tx):
			return errUntrue
		case d == Value{}:
		case m.step.Get(tx) != done && !m.told.Get(tx):
			return errUntold
		case int(d[0]) > b.Values:
			return errValidity
		case first != Value{} && d != first:
			return ErrAgreement
		default:
			first = d
		}
		for r := range Round(b.Rounds) {
			if s, ok := m.said.Own(tx, m.at(tx, r, Proposal)); ok && (b.leader(0, r) != m.self || s.ValidRound >= r) {
				return errRefused
			}
		}
	}
	return nil
}

// lemmas are what else must hold in every state, in the order of the paper's section on correctness.
type lemmas struct{ b modelBounds }

func (l lemmas) check(tx *rule.Tx, ms []*machine) error {
	for _, m := range ms {
		if err := l.one(tx, m); err != nil {
			return err
		}
		for r := range Round(l.b.Rounds) {
			if err := l.round(tx, m, r); err != nil {
				return err
			}
		}
	}
	return nil
}

// one is about a validator's variables.
func (l lemmas) one(tx *rule.Tx, m *machine) error {
	lock, valid, r, s := m.locked.Get(tx), m.valid.Get(tx), m.round.Get(tx), m.step.Get(tx)
	switch {
	case lock.Round > valid.Round || valid.Round > r:
		return errors.New("lockedRound <= validRound <= round")
	case !lock.none() && m.ownVote(tx, lock.Round, Precommit) != lock.Value:
		return errors.New("locked without a precommit")
	case s == prevote && l.disloyal(tx, m, lock, r):
		return errors.New("a prevote against the lock without a polka that is newer, and older than the round")
	case s == propose && valid.Round == r:
		return errors.New("valid in this round before the prevote")
	case !valid.none() && !backed(tx, m, valid.Round, Prevote, valid.Value):
		return errors.New("valid without a polka")
	case (m.decided.Get(tx) == Value{}) == (s == done):
		return errors.New("a validator goes on after its decision")
	}
	return nil
}

// disloyal is a prevote of round r for another value than the locked one that no polka of a round between the lock's and r allows.
func (l lemmas) disloyal(tx *rule.Tx, m *machine, lock choice, r Round) bool {
	v := m.ownVote(tx, r, Prevote)
	if lock.none() || v == (Value{}) || v == lock.Value {
		return false
	}
	for vr := lock.Round; vr < r; vr++ {
		if backed(tx, m, vr, Prevote, v) {
			return false
		}
	}
	return true
}

func (m *machine) ownVote(tx *rule.Tx, r Round, k Kind) Value {
	s, _ := m.said.Own(tx, m.at(tx, r, k))
	return s.Value
}

// round is about what a validator has said in a round.
func (l lemmas) round(tx *rule.Tx, m *machine, r Round) error {
	if s, ok := m.said.Own(tx, m.at(tx, r, Proposal)); ok {
		switch {
		case s.ValidRound != NoRound && !backed(tx, m, s.ValidRound, Prevote, s.Value):
			return errors.New("a validRound without a polka")
		case s.Invalid:
			return errors.New("a proposal of what is not valid")
		}
	}
	if s, ok := m.said.Own(tx, m.at(tx, r, Prevote)); ok && s.Value != (Value{}) {
		switch {
		case int(s.Value[0]) > l.b.Values:
			return errors.New("a prevote for what is not valid")
		case !l.wasProposed(tx, m, r, s.Value):
			return errors.New("a prevote for what nobody proposed")
		}
	}
	if s, ok := m.said.Own(tx, m.at(tx, r, Precommit)); ok {
		_, voted := m.said.Own(tx, m.at(tx, r, Prevote))
		switch {
		case !voted:
			return errors.New("a precommit before the prevote")
		case !attended(tx, m, r, Prevote):
			return errors.New("a precommit without 2f+1 prevotes")
		case s.Value != (Value{}) && !backed(tx, m, r, Prevote, s.Value):
			return errors.New("a precommit without a polka")
		}
	}
	if r > 0 && m.round.Get(tx) >= r && !attended(tx, m, r-1, Precommit) {
		return errors.New("a round entered without 2f+1 precommits of the one before")
	}
	return nil
}

// wasProposed reports whether the proposer of round r has proposed v, with any validRound.
func (l lemmas) wasProposed(tx *rule.Tx, m *machine, r Round, v Value) bool {
	for vr := NoRound; vr < r; vr++ {
		if m.said.Has(tx, l.b.leader(0, r), slot{m.height.Get(tx), r, Proposal}, said{Value: v, ValidRound: vr}) {
			return true
		}
	}
	return false
}
