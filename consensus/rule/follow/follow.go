package follow

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/rule"
)

// ErrVague says that more states look as the trace says than there is room for: let the trace say more, or the world be smaller.
var ErrVague = errors.New("follow: too many states look as the trace says")

// Deviation is a state of a trace that the rules do not lead to.
type Deviation struct {
	At  int      // its place in the trace, from 0
	Why []string // what could be done instead, and how that differs; then what blocks the other rules
}

// Error is the place and the reasons.
func (d *Deviation) Error() string {
	return fmt.Sprintf("follow: the rules do not lead to state %d of the trace\n    %s", d.At, strings.Join(d.Why, "\n    "))
}

// whyMax bounds the lines of a Deviation.
const whyMax = 100

// See returns nil if the processes look as s says, and otherwise the difference.
type See[P any] func(tx *rule.Tx, ps []P, s State) error

// Follow returns nil if w's rules allow the trace: w begins as its first state says, and gets from each to the next by at most so many steps, or by none. A rule that
// panics does so here too.
func Follow[P any](w rule.World[P], trace []State, see See[P], steps int) error {
	if w.StatesMax <= 0 {
		w.StatesMax = 100_000
	}
	for {
		f := &follower[P]{w: w, m: w.Machine(), see: see}
		if again, err := f.run(&w, trace, steps); !again {
			return err
		}
	}
}

// follower knows the states in which the world may be.
type follower[P any] struct {
	w   rule.World[P]
	m   *rule.Machine[P]
	see See[P]
	now [][]uint64
}

// run reports whether the world's vector was too small: then all begins again.
func (f *follower[P]) run(w *rule.World[P], trace []State, steps int) (again bool, err error) {
	defer func() {
		if r := recover(); r != nil {
			if again = w.Grow(r); !again {
				panic(r)
			}
		}
	}()
	f.now = [][]uint64{slices.Clone(f.m.State())}
	for i, s := range trace {
		n := steps
		if i == 0 {
			n = 0
		}
		next, err := f.reach(s, n)
		if err != nil {
			return false, fmt.Errorf("state %d: %w", i, err)
		}
		if len(next) == 0 {
			return false, &Deviation{i, f.why(s, n > 0)}
		}
		f.now = next
	}
	return false, nil
}

// reach is the states that look as s says, at most so many steps away.
func (f *follower[P]) reach(s State, steps int) (found [][]uint64, err error) {
	known, here := map[string]bool{}, [][]uint64(nil)
	visit := func(uint32) bool {
		state := f.m.State()
		key := text(state)
		if known[key] || f.m.Err() != nil {
			return true
		}
		known[key] = true
		copied := slices.Clone(state)
		here = append(here, copied)
		if tx, ps := f.m.Processes(); !f.m.InTurn() && f.see(tx, ps, s) == nil {
			found = append(found, copied)
		}
		return len(known) <= f.w.StatesMax
	}
	for _, state := range f.now {
		f.m.Load(state)
		visit(0)
	}
	for ; steps > 0; steps-- {
		from := here
		here = nil
		for _, state := range from {
			f.m.Load(state)
			f.m.Successors(visit)
		}
	}
	if len(known) > f.w.StatesMax {
		return nil, fmt.Errorf("%w: over %d", ErrVague, f.w.StatesMax)
	}
	return found, nil
}

// text is a state as the key of a map.
func text(state []uint64) string {
	b := make([]byte, 0, 8*len(state))
	for _, w := range state {
		b = binary.LittleEndian.AppendUint64(b, w)
	}
	return string(b)
}

// why tells what can be done from the first state in which the world may be, and how each differs from s; then what blocks the other rules.
func (f *follower[P]) why(s State, steps bool) (lines []string) {
	here := f.now[0]
	f.m.Load(here)
	tx, ps := f.m.Processes()
	lines = append(lines, fmt.Sprintf("nothing is done: %v", f.see(tx, ps, s)))
	if !steps {
		return lines
	}
	var labels []uint32
	var differ []error
	f.m.Successors(func(l uint32) bool {
		err := f.m.Err()
		if err == nil {
			err = f.see(tx, ps, s)
		}
		labels, differ = append(labels, l), append(differ, err)
		return len(labels) < whyMax
	})
	for i, l := range labels {
		f.m.Load(here)
		lines = append(lines, fmt.Sprintf("%s: %v", f.m.Tell(l), differ[i]))
	}
	f.m.Load(here)
	for _, p := range f.w.Peers {
		for _, r := range f.w.Table.Rules {
			blocked := f.m.Why(p, r.Name())
			slices.Sort(blocked)
			if blocked = slices.Compact(blocked); len(blocked) > 0 && blocked[0] != "" {
				lines = append(lines, fmt.Sprintf("%v %s is blocked by: %s", p, r.Name(), strings.Join(blocked, "; ")))
			}
		}
	}
	return lines[:min(len(lines), whyMax)]
}
