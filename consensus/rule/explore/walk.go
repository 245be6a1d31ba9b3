package explore

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/consensus/rule"
)

const (
	// walkMin is the length of every second walk. Every fourth is twice as long, and so on, so that
	// each scale of depth gets the same share of the steps.
	walkMin = 256
	// emptyMax walks in a row without a step mean that the first state has no successor.
	emptyMax = 64
	// refusedMax steps that World.Bound refuses, with no new state between them, end a walk. It has
	// reached the bound, and would spend its remaining steps on cycles such as repeated messages.
	refusedMax = 512
)

// Walk checks a model that is too large for Run, by random walks from its first state that have so
// many steps in all. The same seed gives the same result. It checks what Run checks, always with
// separate views, and its memory grows only with the longest walk. A walk that only revisits states
// while World.Bound refuses other steps ends early, and leaves its steps to the next.
//
// A nil Result.Err is evidence, not proof, and a counterexample need not be the shortest. States,
// Goals and Fired count repetitions, and Depth is the longest walk. World.StatesMax is ignored.
func Walk[P any](w rule.World[P], seed uint64, steps int) Result {
	return walk(erased(w), seed, steps, hooks{})
}

// WalkWithout is Walk with one named conjunct of one rule deleted, as for [Without].
func WalkWithout[P any](w rule.World[P], seed uint64, steps int, name, conjunct string) Result {
	return checkWithout(erased(w), Conjunct{name, conjunct}, func(w *rule.World[any], h hooks) Result { return walk(w, seed, steps, h) })
}

func walkMutant(w rule.World[any], seed uint64, steps int, c Conjunct) Result {
	return walk(&w, seed, steps, dropping(c))
}

func walk(w *rule.World[any], seed uint64, steps int, h hooks) Result {
	if steps <= 0 {
		return Result{Err: fmt.Errorf("explore: a walk of %d steps; at least 1 is needed", steps)}
	}
	w.SeparateViews, w.MessagesMax = true, cmp.Or(w.MessagesMax, math.MaxUint16)
	res := Result{SeparateViews: true}
	for number, empty := uint64(1), 0; res.Transitions < steps && res.Err == nil && empty < emptyMax; {
		// Each walk has a machine of its own: a machine remembers every value and message it meets.
		k := walker{w: w, res: res}
		k.m = h.machine(k.countRefusals(*w))
		length := min(walkMin<<bits.TrailingZeros64(number), steps-res.Transitions)
		if again := k.run(rand.New(rand.NewPCG(seed, number)), length); again {
			continue
		}
		res = k.res
		res.Depth = max(res.Depth, len(k.labels))
		h.collect(&res, k.m)
		number, empty = number+1, empty+1
		if len(k.labels) > 0 {
			empty = 0
		}
	}
	return res.concluded()
}

// walker makes one walk.
type walker struct {
	w      *rule.World[any]
	m      *rule.Machine[any]
	res    Result
	first  []uint64
	labels []uint32

	inspecting bool // the world's functions are looking at a state

	visited seen // states that followed a refusal
	refused int  // by World.Bound, since the last new state
}

// countRefusals returns w with a Bound that updates k.refused.
func (k *walker) countRefusals(w rule.World[any]) rule.World[any] {
	if bound := w.Bound; bound != nil {
		w.Bound = func(tx *rule.Tx, ps []any) bool {
			within := bound(tx, ps)
			if !within {
				k.refused++
			}
			return within
		}
	}
	return w
}

// cycling records the current state, and reports whether the walk is stuck at the bound.
func (k *walker) cycling() bool {
	if k.refused > 0 && k.visited.add(fingerprint(k.m.State())) {
		k.refused = 0
	}
	return k.refused >= refusedMax
}

// run reports whether the model had to grow: then the walk must begin again.
func (k *walker) run(random *rand.Rand, length int) (again bool) {
	defer func() {
		if r := recover(); r != nil {
			if again = k.w.Grow(r); !again {
				k.res.Err = violation(k.m, panicked(k.m, r, k.inspecting), k.first, k.labels)
			}
		}
	}()
	k.m.Begin()
	k.first = slices.Clone(k.m.State())
	for k.inspect() && len(k.labels) < length && !k.cycling() {
		k.inspecting = false
		l, ok := k.m.Sample(random)
		if !ok {
			break
		}
		k.labels = append(k.labels, l)
		k.res.Transitions++
	}
	return false
}

// inspect checks the current state, and reports whether to go on.
func (k *walker) inspect() bool {
	k.inspecting = true
	k.res.States++
	err := k.m.Err()
	if err == nil {
		err = holds(k.w, k.m)
	}
	if err != nil {
		k.res.Err = violation(k.m, err, k.first, k.labels)
		return false
	}
	if atGoal(k.w, k.m) {
		k.res.Goals++
	}
	k.res.Err = progress(k.w, k.res.States, walkProgress)
	return k.res.Err == nil
}
