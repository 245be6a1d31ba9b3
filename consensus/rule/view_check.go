package rule

import (
	"encoding/binary"
	"slices"
)

// In the shared view every process sees all that was said. This loses no state if, in every
// reachable state, whatever a rule does on some of the facts it can also do on all of them: by
// induction, each real run then has a counterpart. The code here checks exactly that, and switches
// the model to separate views when it fails.

// The number of partial views is exponential in the facts that a step reads. The check has a budget,
// in views, which keeps its cost in proportion to the search. Beyond that it samples, and says so.
const (
	viewsAtFirst  = 1 << 19
	viewsPerState = 32
	viewsMax      = 1 << 15 // for one step
	viewSamples   = 4       // for a step that the budget does not cover
)

// trial records what a step reads and does during the check.
type trial struct {
	*checked
	outputs []byte   // the facts and messages of this attempt
	expired []*Timer // the timers that it found expired
}

// checked remembers one step of a process in one local state. The step depends on nothing else but
// the slots that it reads, so it is checked once for each content of those.
type checked struct {
	slots    [][]byte // in the vector
	contents map[string]bool
}

type localChecks struct {
	rules    []checked
	messages map[uint32]*checked
}

func (t *trial) read(slot []byte) {
	if !slices.ContainsFunc(t.slots, func(s []byte) bool { return &s[0] == &slot[0] && len(s) >= len(slot) }) {
		t.slots = append(t.slots, slot)
	}
}

// output notes a fact, or with number 0 a message. t may be nil.
func (t *trial) output(place, number int) {
	if t != nil {
		t.outputs = append(binary.LittleEndian.AppendUint32(t.outputs, uint32(place)), byte(number))
	}
}

// checkSharedView checks every step of the current state.
func (m *machine) checkSharedView() {
	m.viewBudget += viewsPerState
	for pi := range m.procs {
		p := &m.procs[pi]
		if p.check = p.checks[string(p.local)]; p.check == nil {
			p.check = &localChecks{make([]checked, len(p.rules)), map[uint32]*checked{}}
			p.checks[string(p.local)] = p.check
		}
		for ri := range p.rules {
			if !m.world.Table.Rules[ri].on {
				m.checkStep(label(pi, ri, 0), &p.check.rules[ri])
			}
		}
	}
	m.deliveries(func(l uint32) bool {
		pi, _, _ := parts(l)
		known := m.procs[pi].check.messages
		if known[l] == nil {
			known[l] = &checked{}
		}
		m.checkStep(l, known[l])
		return true
	})
}

func (m *machine) checkStep(l uint32, c *checked) {
	if c.contents != nil && (len(c.slots) == 0 || c.contents[string(m.content(c))]) {
		return
	}
	if !m.sameOnPartialViews(l, c) {
		panic(needSeparateViews)
	}
	if c.contents == nil {
		c.contents = map[string]bool{}
	}
	if len(c.slots) > 0 {
		c.contents[string(m.content(c))] = true
	}
}

func (m *machine) content(c *checked) []byte {
	m.key = m.key[:0]
	for _, slot := range c.slots {
		m.key = append(m.key, slot...)
	}
	return m.key
}

// sameOnPartialViews reports whether every outcome of a step on a partial view is one on the full view.
func (m *machine) sameOnPartialViews(l uint32, c *checked) (same bool) {
	pi, _, _ := parts(l)
	t := &trial{checked: c}
	m.vec.trial, m.rehearsing = t, true
	defer func() {
		partial := m.vec.partial
		m.vec.trial, m.rehearsing, m.vec.partial, m.vec.now.random = nil, false, false, nil
		if partial {
			// The view on which a rule panics may be unreachable. Separate views will tell.
			if r, ok := recover().(tooSmall); ok {
				panic(r)
			}
		}
	}()
	outcome := func() []byte {
		m.key = append(append(m.key[:0], m.procs[pi].local...), t.outputs...)
		return m.key
	}
	// An outcome maps to the sets of timers whose expiry leads to it. Doing nothing needs none.
	full, broken := map[string][][]*Timer{string(outcome()): {nil}}, false
	m.outcomes(l, func(uint32) bool {
		broken = m.err != nil // the search is about to report it
		key := string(outcome())
		full[key] = append(full[key], slices.Clone(t.expired))
		return !broken
	})
	if broken || len(c.slots) == 0 {
		return true
	}
	m.vec.partial = true
	return m.outcomes(l, func(uint32) bool {
		return m.err == nil && slices.ContainsFunc(full[string(outcome())], func(needed []*Timer) bool {
			return !slices.ContainsFunc(needed, func(x *Timer) bool { return !slices.Contains(t.expired, x) })
		})
	})
}

// tooManyViews charges the budget for the n-th view of a step, and reports whether to sample the rest.
func (m *machine) tooManyViews(n int) bool {
	if m.vec.trial == nil || !m.vec.partial {
		return false
	}
	m.viewBudget = max(m.viewBudget-1, 0)
	return n >= viewsMax || m.viewBudget == 0
}

// sampleViews is paths for a step with too many views, after n of them.
func (m *machine) sampleViews(n int, l uint32, bound bool, visit func(uint32) bool) bool {
	now := &m.vec.now
	m.vec.caveats.SampledViews++
	now.random = m.viewRandom.Float64
	defer func() { now.random = nil }()
	for range viewSamples + n/16 {
		now.path, now.arrival = now.path[:0], m.viewRandom.Float64()
		if !m.try(l, bound, visit) {
			return false
		}
	}
	return true
}
