package explore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/rule"
)

// ErrNoGoal says that a table, or a table without some conjunct, does no harm and no good: no state is a goal.
var ErrNoGoal = errors.New("explore: the goal is never reached")

// Fate is what became of a mutant.
type Fate string

// The fates.
const (
	Killed    Fate = "killed"    // without the conjunct some world's invariant or contract does not hold, or its goal is out of reach
	Lemma     Fate = "lemma"     // a lemma does not hold, and nothing else objects: that may be the guard, said again
	Redundant Fate = "redundant" // every world has the same states without it
	Alive     Fate = "ALIVE"     // there are other states, and nothing objects to them: what it is for is not stated
	Panics    Fate = "PANICS"    // a guard is not total without it: a mistake in the table
)

// Verdict is the fate of one conjunct's deletion.
type Verdict struct {
	Rule, Conjunct string
	Fate           Fate
	World          int // the first in which it was killed
	Err            error
	States         int // seen until then, in that world; of all worlds, if it was not killed
}

// String is one line.
func (v Verdict) String() string {
	line := fmt.Sprintf("%-23s  %-36s %-9s", v.Rule, v.Conjunct, v.Fate)
	var why *Violation
	if errors.As(v.Err, &why) {
		line += fmt.Sprintf(" world %d, %d steps: %v", v.World, len(why.Story), why.Err)
	} else if v.Err != nil {
		line += fmt.Sprintf(" world %d: %v", v.World, v.Err)
	}
	return strings.TrimRight(line, " ")
}

// Score is the verdicts on all conjuncts of a table, in the order in which they were first evaluated.
type Score struct {
	Unmutated []Result // world by world
	Verdicts  []Verdict
}

// Count is how many have a fate.
func (s Score) Count(f Fate) (n int) {
	for _, v := range s.Verdicts {
		if v.Fate == f {
			n++
		}
	}
	return n
}

// Mutate deletes every named conjunct in turn and looks at all worlds, of one table with different surroundings. It
// fails if the table does without any deletion. A conjunct that no state evaluates has no verdict. A world with more states than StatesMax is
// looked at so far: it may kill, and says nothing else. So is one with neither Invariant nor Lemmas: it kills if its goal gets out of reach.
// A mutant that exceeds another limit of a world, such as MessagesMax, is left to the other worlds. If none kills it, its Verdict has that error.
func Mutate[P any](worlds ...rule.World[P]) (Score, error) {
	var all []rule.World[any]
	for _, w := range worlds {
		all = append(all, *erased(w))
	}
	return mutateAll(all)
}

func mutateAll(worlds []rule.World[any]) (Score, error) {
	var sc Score
	var bases []base
	for i, w := range worlds {
		b := searchBase(w)
		if b.failed() {
			return sc, fmt.Errorf("explore: world %d without a mutation: %w", i, b.Err)
		}
		bases = append(bases, b)
		sc.Unmutated = append(sc.Unmutated, b.Result)
	}
	for _, c := range conjunctsOf(bases) {
		v, err := judge(bases, c)
		if err != nil {
			return sc, err
		}
		sc.Verdicts = append(sc.Verdicts, v)
	}
	return sc, nil
}

// Conjunct is a named conjunct of a rule's guard.
type Conjunct struct{ Rule, Name string }

// Conjuncts are those that are evaluated in the first statesMax states of w, in the order of their first evaluation.
func Conjuncts[P any](w rule.World[P], statesMax int) []Conjunct {
	w.StatesMax = statesMax
	return searchBase(*erased(w)).order
}

// base is a world without a deletion.
type base struct {
	Result
	world   rule.World[any]
	walked  bool
	steps   int               // of a walk
	order   []Conjunct        // as they were first evaluated
	matters map[Conjunct]bool // of these: whether a guard was false because of it alone. If not, its deletion changes no step
}

func searchBase(w rule.World[any]) base {
	b := base{world: w}
	b.Result = run(&b.world, b.hooks())
	return b
}

// hooks note the conjuncts that machines evaluate, and which of them matter.
func (b *base) hooks() hooks {
	b.matters = map[Conjunct]bool{}
	seen := func(rule, name string) {
		if c := (Conjunct{rule, name}); !b.has(c) {
			b.matters[c] = false
			b.order = append(b.order, c)
		}
	}
	return hooks{
		before: func(m *rule.Machine[any]) { m.Conjuncts(seen) },
		after: func(m *rule.Machine[any]) {
			for _, c := range b.order {
				b.matters[c] = b.matters[c] || m.Blocked(c.Rule, c.Name)
			}
		},
	}
}

func conjunctsOf(bases []base) (all []Conjunct) {
	for _, b := range bases {
		for _, c := range b.order {
			if !slices.Contains(all, c) {
				all = append(all, c)
			}
		}
	}
	return all
}

// verdict is that on a mutant whose run has ended with a violation.
func verdict(c Conjunct, world int, r Result) Verdict {
	v := Verdict{c.Rule, c.Name, Killed, world, r.Err, r.States}
	if errors.Is(r.Err, ErrPanic) {
		v.Fate = Panics
	} else if errors.Is(r.Err, ErrLemma) {
		v.Fate = Lemma
	}
	return v
}

func (b *base) has(c Conjunct) bool { _, ok := b.matters[c]; return ok }

// judge deletes one conjunct, in the worlds where it matters: until a promise is broken, and only if there are other states and none is, until a lemma does not hold.
func judge(bases []base, c Conjunct) (Verdict, error) {
	v, acquitted := Verdict{Rule: c.Rule, Conjunct: c.Name, Fate: Redundant}, false
	var lemma *Verdict
	for i, b := range bases {
		w := b.world
		if !b.has(c) {
			continue
		}
		r, same := b.Result, b.Err == nil
		if b.matters[c] {
			r, same = mutant(b, c)
		}
		v.States += r.States
		switch {
		case r.interrupted():
			return v, r.Err
		case r.outgrown(): // as unfinished as a search that reaches StatesMax
			v.World, v.Err = i, r.Err
			if b.Err == nil && judges(w) {
				v.Fate = Alive
			}
			continue
		case r.violated():
			return verdict(c, i, r), nil
		case b.Goals > 0 && r.Goals == 0 && b.Err == nil && r.Err == nil:
			return Verdict{c.Rule, c.Name, Killed, i, ErrNoGoal, r.States}, nil
		case same:
			acquitted = true
			continue
		case !judges(w):
			continue
		case b.Err == nil:
			v.Fate = Alive
		}
		if w.Lemmas != nil && lemma == nil && b.matters[c] {
			w.StatesMax = promised(w, b).StatesMax
			if r := runMutant(w, c); errors.Is(r.Err, ErrLemma) {
				lemma = &Verdict{c.Rule, c.Name, Lemma, i, r.Err, r.States}
			} else if r.interrupted() {
				return v, r.Err
			}
		}
	}
	switch {
	case lemma != nil:
		return *lemma, nil
	case !acquitted:
		v.Fate = Alive
	}
	return v, nil
}

// mutant searches b's world without c, and reports whether it has the same states as with c. Their
// number does not tell: in a turn or for a message, the rule may now preempt another.
func mutant(b base, c Conjunct) (r Result, same bool) {
	w := promised(b.world, b)
	without := lastSearch(&w, dropping(c))
	if r = without.res; r.Err != nil || r.States != b.States {
		return r, false
	}
	with := &search{w: w, m: without.m} // only states of one machine can be compared
	with.m.Drop(c.Rule, "")
	grown := with.run(&w)
	if with.res.interrupted() {
		r.Err = with.res.Err
	}
	return r, !grown && with.res.Err == nil && with.sum == without.sum
}

// judges reports whether a world tells good states from bad ones. Another is there for its goal.
func judges(w rule.World[any]) bool { return w.Invariant != nil || w.Lemmas != nil }

// promised is a world without its lemmas, so that a search goes on until a promise is broken: for as many states as there are with the conjunct, since what is wrong may have
// them without end.
func promised(w rule.World[any], b base) rule.World[any] {
	if b.Err == nil {
		w.StatesMax = max(100_000, b.States)
	}
	w.Lemmas = nil
	return w
}
