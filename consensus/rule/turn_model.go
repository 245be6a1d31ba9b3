package rule

import (
	"errors"
	"fmt"
	"slices"
)

// turnState says which turns are incomplete, under World.Turns. A module handles a whole batch of
// messages before its rules about state, so a step may leave the turn open for another message.
type turnState struct {
	open      uint32 // the process that is in a turn, from 1: no other may step
	unstarted uint32 // a bit for each process that has yet to make its first turn
}

// restMax is how many rules fire in a turn of a world.
const restMax = 1000

func (m *machine) Begin() {
	m.unbegun, m.answers, m.tx.inAction = nil, m.answers[:0], false
	m.Load(slices.Clone(m.first))
	m.chose = false
	for pi := range m.procs {
		m.vec.now.begin()
		m.vec.now.guessing(guessNo, func() { m.start(pi) })
	}
	if m.chose {
		m.vec.caveats.Unsound = errors.New("a rule calls Choose on a message from World.Start; choose in a rule about state")
	}
	m.started = slices.Clone(m.vec.state())
	if !m.world.Turns {
		return
	}
	m.eager, m.chose = 0, false
	for pi := range m.procs {
		m.vec.now.begin()
		m.then = m.then[:0]
		m.vec.now.guessing(guessNo, func() { m.rest(pi); m.answer(true) })
		if len(m.then) > 0 {
			m.eager |= 1 << pi
		}
	}
	if !m.chose && (m.world.Unbatched || !m.net.used() && !m.vec.partial) {
		m.eager = 0 // the first turns have one outcome
	}
	m.begun = slices.Clone(m.vec.state())
}

// checkBegun panics if the machine has no first state because a rule panicked.
func (m *machine) checkBegun() {
	if m.unbegun != nil {
		panic(m.unbegun)
	}
}

func (m *machine) InTurn() bool { return *m.turns != turnState{} }

// attemptTurn is a turn that begins with a timer or a fact.
func (m *machine) attemptTurn(pi int) bool {
	was := *m.turns
	m.rest(pi)
	if len(m.then) == 0 {
		return *m.turns != was
	}
	m.then = slices.Delete(m.then, 0, 1)
	return true
}

// continueTurn ends a turn, or leaves it open if a further message could overtake a rule.
func (m *machine) continueTurn(pi int) {
	if !m.world.Turns {
		return
	}
	m.vec.now.instant++
	if !m.world.Unbatched && m.net.used() && (m.vec.partial || m.restless(pi)) && m.vec.now.flip(false, 0.15) {
		m.turns.open = uint32(pi + 1)
		return
	}
	m.rest(pi)
}

// restless reports whether a rule about state holds even if no further timer expires.
func (m *machine) restless(pi int) (holds bool) {
	m.vec.now.guessing(guessNo, func() {
		for ri := 0; ri < len(m.world.Table.Rules) && !holds; ri++ {
			for i := range m.domain(pi, ri) {
				holds = holds || m.holds(pi, ri, i)
			}
		}
	})
	return holds
}

// domain evaluates a rule's domain and returns its size, which is 0 for an On rule.
func (m *machine) domain(pi, ri int) int {
	c := &m.procs[pi].rules[ri]
	m.proc, m.rule = pi, ri
	switch {
	case c.when == nil:
		return 0
	case c.bind == nil:
		return 1
	}
	return c.bind(&m.tx)
}

// rest is the rest of a turn: rules about state fire until none holds, in the order of Module.rest.
func (m *machine) rest(pi int) {
	m.tx.resting = true
	for again := true; again && m.err == nil; {
		again = false
		for ri := range m.world.Table.Rules {
			again = !m.world.Table.Rules[ri].on && m.follows(pi, ri) || again
		}
	}
	m.tx.resting = false
	for _, p := range m.procs[pi].space.pools {
		p.endTurn()
	}
	m.turns.open = 0
	m.turns.unstarted &^= 1 << pi
}

// follows fires a rule for each binding for which it holds, until it writes what its domain has read.
func (m *machine) follows(pi, ri int) (fired bool) {
	m.tx.reads, m.tx.writes = 0, 0
	n := m.domain(pi, ri)
	for i, read := 0, m.tx.reads; i < n && m.err == nil && m.tx.writes&read == 0; i++ {
		if !m.holds(pi, ri, i) {
			continue
		}
		fired = true
		if len(m.then) == restMax {
			m.err = fmt.Errorf("%s fires for ever", m.world.Table.Rules[ri].name)
		}
		m.then = append(m.then, ri)
		m.fire(pi, ri, i)
	}
	return fired
}
