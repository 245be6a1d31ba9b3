package explore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/rule"
)

// ErrUnfinished says that there are more states than World.StatesMax.
var ErrUnfinished = errors.New("explore: more states than StatesMax")

// ErrPanic says that a guard or an action has panicked: guards must be total.
var ErrPanic = errors.New("explore: panic")

// ErrUnsound says that no violation was found, but that the model lacks steps which running modules
// can make. The error that wraps it says what to add to the model.
var ErrUnsound = errors.New("explore: the model cannot judge this table")

// ErrLemma says that a lemma does not hold, although no promise is broken yet.
var ErrLemma = errors.New("lemma")

const statesMax = 20_000_000

// Violation is a state that must not be, and a way there: from Run, a shortest one.
type Violation struct {
	Err   error
	Story []string // step by step
	State []string // process by process
}

// Error is what is violated, and the story.
func (v *Violation) Error() string {
	return fmt.Sprintf("%v\n    %s\n  then\n    %s", v.Err, strings.Join(v.Story, "\n    "), strings.Join(v.State, "\n    "))
}

// Unwrap is what is violated.
func (v *Violation) Unwrap() error { return v.Err }

// Result is what a search has seen.
type Result struct {
	States      int            // different
	Transitions int            // steps made; several may lead to one state
	Cut         int            // states outside Bound, which were not entered
	Goals       int            // states in which Goal holds
	Depth       int            // steps to the farthest state
	Fired       map[string]int // steps by rule; one that never fired proves nothing
	Err         error          // nil, a *Violation, ErrUnfinished, ErrUnsound, or that of World.Progress

	SeparateViews bool // World.SeparateViews was set, is implied by Turns, or has been switched on
	Caveats       rule.Caveats
}

// NeverFired returns the names of the rules that have not fired, sorted.
func (r Result) NeverFired() (names []string) {
	for name, n := range r.Fired {
		if n == 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// concluded refuses to pass a model that is unsound.
func (r Result) concluded() Result {
	if r.Caveats.Unsound != nil && !r.failed() {
		r.Err = fmt.Errorf("%w: %w", ErrUnsound, r.Caveats.Unsound)
	}
	return r
}

func (r Result) failed() bool { return r.Err != nil && !errors.Is(r.Err, ErrUnfinished) }

func (r Result) violated() bool { return errors.As(r.Err, new(*Violation)) }

// interrupted reports whether World.Progress has ended the run.
func (r Result) interrupted() bool {
	return r.failed() && !r.violated() && !errors.Is(r.Err, ErrUnsound)
}

// Run looks at all states of w, breadth first, so that a violation comes with a shortest story.
func Run[P any](w rule.World[P]) Result { return run(erased(w), hooks{}) }

// Without is Run with one named conjunct of one rule deleted. If the model never evaluates that
// conjunct, the result is [ErrNoConjunct].
func Without[P any](w rule.World[P], name, conjunct string) Result {
	return checkWithout(erased(w), Conjunct{name, conjunct}, run)
}

func runMutant(w rule.World[any], c Conjunct) Result { return run(&w, dropping(c)) }

// run leaves in w what Grow has learnt.
func run(w *rule.World[any], h hooks) Result { return lastSearch(w, h).res }

// lastSearch searches until the model need not grow, and returns that search.
func lastSearch(w *rule.World[any], h hooks) *search {
	if w.StatesMax == 0 {
		w.StatesMax = statesMax
	}
	for {
		s := &search{w: *w, m: h.machine(*w)}
		if again := s.run(w); !again {
			s.res.States, s.res.SeparateViews = len(s.links), w.SeparateViews || w.Turns
			h.collect(&s.res, s.m)
			s.res = s.res.concluded()
			return s
		}
	}
}

// search is one breadth-first search. States are kept while they wait for their successors; what stays of each is its
// fingerprint, and where it came from.
type search struct {
	m     *rule.Machine[any]
	w     rule.World[any]
	res   Result
	seen  seen
	links []link // of each state, in the order in which they were found
	sum   uint64 // of the fingerprints of those states
	words int
	here  uint32 // the state whose successors are looked at
	ids   []uint32
	next  []uint64 // the states of ids
	first []uint64

	inspecting bool     // the world's functions are looking at a new state
	step       []uint32 // the label that led from here to that state; empty for the first one
}

type link struct{ parent, label uint32 }

// run reports whether the world's vector was too small: then the search must begin again.
func (s *search) run(w *rule.World[any]) (again bool) {
	defer func() {
		if r := recover(); r != nil {
			if again = w.Grow(r); !again {
				s.fail(panicked(s.m, r, s.inspecting), s.here, s.step...)
			}
		}
	}()
	s.m.Begin()
	err := s.m.Err()
	s.first = slices.Clone(s.m.State())
	s.words = len(s.first)
	s.m.Load(s.first)
	if err != nil {
		s.fail(err, 0)
		return false
	}
	if !s.enter(0) {
		return false
	}
	for len(s.ids) > 0 {
		states, ids := s.next, s.ids
		s.next, s.ids = nil, nil
		for i, id := range ids {
			s.here = id
			s.m.Load(states[i*s.words : (i+1)*s.words])
			s.m.Successors(s.visit)
			if s.res.Err != nil {
				return false
			}
		}
		if len(s.ids) > 0 {
			s.res.Depth++
		}
	}
	return false
}

// visit looks at one successor and reports whether to go on.
func (s *search) visit(label uint32) bool {
	s.res.Transitions++
	if err := s.m.Err(); err != nil {
		s.fail(err, s.here, label)
		return false
	}
	return s.enter(label)
}

// enter takes in the current state, if it is new, and reports whether to go on.
func (s *search) enter(label uint32) bool {
	state := s.m.State()
	h := fingerprint(state)
	if !s.seen.add(h) {
		return true
	}
	if s.inspecting = true; len(s.links) > 0 {
		s.step = append(s.step, label)
	}
	more := s.inspect(label, state, h)
	s.inspecting, s.step = false, s.step[:0]
	return more
}

// inspect checks a new state and queues it, and reports whether to go on.
func (s *search) inspect(label uint32, state []uint64, h uint64) bool {
	tx, ps := s.m.Processes()
	if s.w.Bound != nil && !s.w.Bound(tx, ps) {
		s.res.Cut++
		return true
	}
	id := uint32(len(s.links))
	s.links = append(s.links, link{s.here, label})
	s.sum += h
	s.ids = append(s.ids, id)
	s.next = append(s.next, state...)
	if err := holds(&s.w, s.m); err != nil {
		s.fail(err, id)
		return false
	}
	if atGoal(&s.w, s.m) {
		s.res.Goals++
	}
	if len(s.links) > s.w.StatesMax {
		s.res.Err = ErrUnfinished
		return false
	}
	s.res.Err = progress(&s.w, len(s.links), searchProgress)
	return s.res.Err == nil
}

// fail tells how a state is reached, and what was done there.
func (s *search) fail(err error, state uint32, then ...uint32) {
	labels := then
	for id := state; id != 0; id = s.links[id].parent {
		labels = append(labels, s.links[id].label)
	}
	slices.Reverse(labels)
	s.res.Err = violation(s.m, err, s.first, labels)
}
