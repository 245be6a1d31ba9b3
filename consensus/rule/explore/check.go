package explore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/rule"
)

// hooks see each machine of a search or walk, before and after its use. Either may be nil.
type hooks struct{ before, after func(*rule.Machine[any]) }

func dropping(c Conjunct) hooks {
	return hooks{before: func(m *rule.Machine[any]) { m.Drop(c.Rule, c.Name) }}
}

func (h hooks) machine(w rule.World[any]) *rule.Machine[any] {
	m := w.Machine()
	if h.before != nil {
		h.before(m)
	}
	return m
}

// collect adds what a machine has counted to r.
func (h hooks) collect(r *Result, m *rule.Machine[any]) {
	if h.after != nil {
		h.after(m)
	}
	fired, c := m.Fired(), m.Caveats()
	for name, n := range r.Fired {
		fired[name] += n
	}
	r.Fired = fired
	r.Caveats.SampledViews += c.SampledViews
	r.Caveats.Early = r.Caveats.Early || c.Early
	if c.Unsound != nil {
		r.Caveats.Unsound = c.Unsound
	}
}

// holds looks at what must hold in the current state.
func holds(w *rule.World[any], m *rule.Machine[any]) error {
	if m.InTurn() {
		return nil
	}
	if w.Invariant != nil {
		if err := w.Invariant(m.Processes()); err != nil {
			return err
		}
	}
	if w.Lemmas != nil {
		if err := w.Lemmas(m.Processes()); err != nil {
			return fmt.Errorf("%w: %w", ErrLemma, err)
		}
	}
	return nil
}

func atGoal(w *rule.World[any], m *rule.Machine[any]) bool {
	return w.Goal != nil && !m.InTurn() && w.Goal(m.Processes())
}

// How many states lie between two calls of World.Progress. A step of a walk can take most of a
// second where World.Bound refuses nearly all candidates.
const searchProgress, walkProgress = 1024, 8

// progress calls World.Progress for the first state, and then once in every interval of states.
func progress(w *rule.World[any], states, interval int) error {
	if w.Progress == nil || states%interval != 1 {
		return nil
	}
	return w.Progress(states)
}

// panicked returns the error for the panic r. inspecting says that the world was looking at a state,
// so that no rule was running.
func panicked(m *rule.Machine[any], r any, inspecting bool) error {
	where := "Invariant, Lemmas, Goal, Bound or Progress"
	if !inspecting {
		where = m.Running()
	}
	err := fmt.Errorf("%w: %s: %v", ErrPanic, where, r)
	if _, limit := r.(interface{ ModelLimit() }); limit {
		return limitError{err}
	}
	return err
}

// limitError is the panic of a model that has outgrown a limit. It says nothing about the table.
type limitError struct{ error }

func (e limitError) Unwrap() error { return e.error }

func (r Result) outgrown() bool { return errors.As(r.Err, new(limitError)) }

// violation replays the steps from the first state, to tell them.
func violation(m *rule.Machine[any], err error, first []uint64, labels []uint32) *Violation {
	v, now := &Violation{Err: err}, slices.Clone(m.State())
	m.Load(first)
	for _, l := range labels {
		told := m.Tell(l)
		m.Do(l)
		if then := m.Then(); len(then) > 0 {
			told += ", then " + strings.Join(then, ", ")
		}
		v.Story = append(v.Story, told)
	}
	v.State = m.Describe()
	m.Load(now)
	return v
}
