package rule

import (
	"fmt"
	"slices"
	"unsafe"
)

func (m *machine) Successors(visit func(uint32) bool) {
	m.prepare()
	more := true
	m.candidates(func(l uint32) bool { more = m.outcomes(l, visit); return more })
	if more {
		m.checkExpiry()
	}
}

func (m *machine) checkExpiry() {
	if m.vec.expiryObserved && !m.world.expirySteps {
		panic(needExpirySteps)
	}
}

// prepare panics if the model must be refined before it steps from the current state.
func (m *machine) prepare() {
	m.checkBegun()
	m.src = m.origin
	copy(m.src, m.vec.state())
	m.checkExpiry()
	if len(m.vec.pools) > 0 && !m.vec.partial {
		m.checkSharedView()
	}
}

// candidates yields the steps that may be possible. One label stands for all bindings of a rule.
func (m *machine) candidates(yield func(uint32) bool) {
	if open := int(m.turns.open) - 1; open >= 0 {
		if yield(label(open, doTurn, 0)) {
			m.deliveries(func(l uint32) bool { pi, _, _ := parts(l); return pi != open || yield(l) })
		}
		return
	}
	for pi := range m.procs {
		if !m.localCandidates(pi, yield) {
			return
		}
	}
	if !m.deliveries(yield) {
		return
	}
	for ri := range m.moves {
		if !yield(label(len(m.procs), ri, 0)) {
			return
		}
	}
	if m.eager != 0 && slices.Equal(m.src, m.begun) {
		yield(label(0, doUnstart, 0))
	}
}

func (m *machine) localCandidates(pi int, yield func(uint32) bool) bool {
	for _, ri := range m.spontaneous {
		if !yield(label(pi, ri, 0)) {
			return false
		}
	}
	if m.world.expirySteps {
		for i, t := range m.procs[pi].space.timers {
			if t.is(running) && !yield(label(pi, doExpire, i)) {
				return false
			}
		}
	}
	if int(*m.crash) < m.world.Crashes && !yield(label(pi, doCrash, 0)) {
		return false
	}
	return !m.world.Unsynced || !m.unsynced(pi) || yield(label(pi, doSync, 0))
}

// outcomes visits the results of a candidate, for every binding and every path of choices.
func (m *machine) outcomes(l uint32, visit func(uint32) bool) bool {
	m.bindings, m.fixedDomain = 0, false
	ok := m.paths(l, false, visit)
	for i, bound := 1, m.fixedDomain; ok && i < m.bindings; i++ {
		ok = m.paths(l+uint32(i), bound, visit)
	}
	return ok
}

func (m *machine) paths(l uint32, bound bool, visit func(uint32) bool) bool {
	now := &m.vec.now
	now.path = now.path[:0]
	for n := 1; m.try(l, bound, visit); n++ {
		if now.used == 0 || !now.next() {
			return true
		}
		if m.tooManyViews(n) {
			return m.sampleViews(n, l, bound, visit)
		}
	}
	return false
}

// try attempts a step, lets visit look if it is possible, and restores the state.
func (m *machine) try(l uint32, bound bool, visit func(uint32) bool) bool {
	now := &m.vec.now
	if !m.attempt(l, bound) {
		if now.touched {
			copy(m.vec.words, m.src)
		}
		return true
	}
	if !m.rehearsing {
		l = m.variants.name(l, now.path[:now.used])
	}
	ok := visit(l)
	copy(m.vec.words, m.src)
	return ok
}

func (m *machine) Do(l uint32) {
	m.src = slices.Clone(m.vec.state())
	l, m.vec.now.path = m.variants.resolve(l)
	m.attempt(l, false)
}

// attempt makes a step along the current path of choices, and reports whether it is possible. bound
// says that the rule's domain has been evaluated and depends on no choice.
func (m *machine) attempt(l uint32, bound bool) bool {
	m.answering, m.answers = false, m.answers[:0]
	possible := m.attemptStep(l, bound)
	if len(m.answers) > 0 {
		m.answer(m.world.Turns && m.turns.open == 0)
	}
	return possible
}

func (m *machine) attemptStep(l uint32, bound bool) bool {
	pi, ri, i := parts(l)
	m.vec.now.begin()
	m.err, m.proc, m.tx.armed, m.then = nil, pi, false, m.then[:0]
	if t := m.vec.trial; t != nil {
		t.outputs, t.expired = t.outputs[:0], t.expired[:0]
	}
	switch {
	case pi == len(m.procs):
		return m.attemptMove(ri, i, bound)
	case ri < rulesMax:
		return m.attemptRule(pi, ri, i, bound)
	case ri == doTurn:
		return m.attemptTurn(pi)
	case ri == doUnstart:
		copy(m.vec.words, m.started)
		m.turns.unstarted = m.eager
		return true
	case ri == doExpire:
		m.procs[pi].space.timers[i].setPhase(expired)
		return true
	case ri == doCrash:
		m.crashes(pi)
	case ri == doSync:
		m.syncs(pi)
	case !m.hear(pi, i):
		return false
	}
	m.continueTurn(pi)
	return true
}

// within notes that a domain has n bindings, and reports whether i is one of them.
func (m *machine) within(i, n int) bool {
	if n > lowMask+1 {
		panic(fmt.Sprintf("rule: a domain of %d bindings; a model allows %d", n, lowMask+1))
	}
	m.bindings, m.fixedDomain = max(m.bindings, n), !m.vec.now.touched
	return i < n
}

func (m *machine) attemptMove(ri, i int, bound bool) bool {
	c, tx := &m.moves[ri], &m.observer
	if c.bind != nil && !bound && !m.within(i, c.bind(tx)) || !c.when(tx, i) {
		return false
	}
	if m.told != nil {
		*m.told = append(*m.told, words(m.world.Moves[ri].name, c.show(i)))
	}
	c.do(tx, i)
	return true
}

func (m *machine) attemptRule(pi, ri, i int, bound bool) bool {
	c := &m.procs[pi].rules[ri]
	m.rule = ri
	if c.bind != nil && !bound && !m.within(i, c.bind(&m.tx)) || !m.holds(pi, ri, i) {
		return false
	}
	m.fire(pi, ri, i)
	if m.err == nil && !m.tx.armed && m.unchanged() {
		m.err = fmt.Errorf("%s changes nothing, so it would fire for ever", m.world.Table.Rules[ri].name)
	}
	return true
}

func (m *machine) unchanged() bool { return slices.Equal(m.vec.state(), m.src) }

// holds evaluates a guard.
func (m *machine) holds(pi, ri, i int) bool {
	if ri == m.drop || m.probe.seen != nil {
		m.look(ri)
	}
	ok := m.procs[pi].rules[ri].when(&m.tx, i)
	m.tx.probe = nil
	if m.alone != nil && !ok {
		m.blocks(ri, func() bool { return m.procs[pi].rules[ri].when(&m.tx, i) })
	}
	return ok
}

func (m *machine) fire(pi, ri, i int) {
	c := &m.procs[pi].rules[ri]
	if m.told != nil {
		*m.told = append(*m.told, words(m.world.Table.Rules[ri].name, c.show(i)))
	}
	m.require(ri, c)
	c.do(&m.tx, i)
	m.ensure(ri, c)
}

// require counts a firing, looks at the state before it, and keeps that for ensure.
func (m *machine) require(ri int, fired *clause) {
	if m.rehearsing {
		return
	}
	r := &m.world.Table.Rules[ri]
	m.fired[ri]++
	if len(fired.post) > 0 {
		m.pre = append(m.pre[:0], m.vec.state()...)
	}
	for _, c := range fired.pre {
		m.observer.from = m.tx.from
		if !c.ok(&m.observer, &m.observer) {
			m.err = fmt.Errorf("%s requires %s", r.name, c.name)
		}
	}
}

func (m *machine) ensure(ri int, fired *clause) {
	if m.rehearsing {
		return
	}
	r := &m.world.Table.Rules[ri]
	for _, c := range fired.post {
		m.was.before, m.observer.from = unsafe.Pointer(&m.pre[0]), m.tx.from
		if !c.ok(&m.was, &m.observer) {
			m.err = fmt.Errorf("%s ensures %s", r.name, c.name)
		}
	}
}
