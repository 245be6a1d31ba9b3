package rule

import (
	"cmp"
	"fmt"
	"strings"
)

func (m *machine) Drop(rule, conjunct string) {
	for i, r := range m.world.Table.Rules {
		if r.name == rule {
			m.drop, m.probe.drop = i, conjunct
		}
	}
}

// conjunct is one of a rule, by the rule's place in the table.
type conjunct struct {
	rule int
	name string
}

func (m *machine) Conjuncts(seen func(rule, conjunct string)) {
	m.probe.seen = func(c string) { seen(m.world.Table.Rules[m.drop].name, c) }
	m.alone = map[conjunct]bool{}
}

func (m *machine) Blocked(rule, name string) bool {
	for i, r := range m.world.Table.Rules {
		if r.name == rule && m.alone[conjunct{i, name}] {
			return true
		}
	}
	return false
}

// blocks notes a conjunct if a guard that was false holds without it. One that panics without it counts too: whoever deletes it will see that.
func (m *machine) blocks(ri int, guard func() bool) {
	c := conjunct{ri, m.probe.blocked}
	if c.name == "" || m.rehearsing || m.alone[c] {
		return
	}
	defer func() {
		m.tx.probe = nil
		if recover() != nil {
			m.alone[c] = true
		}
	}()
	m.tx.probe = &probe{drop: c.name}
	holds := false
	guessed := m.vec.now.guessing(guessYes, func() { holds = guard() })
	if holds || guessed && m.vec.now.random == nil { // a search must allow for the other answers
		m.alone[c] = true
	}
}

// look makes the next guard go through the probe.
func (m *machine) look(ri int) {
	if m.probe.seen != nil {
		m.drop, m.probe.blocked = ri, ""
	}
	m.tx.probe = &m.probe
}

func words(ws ...string) string {
	out := ws[0]
	for _, w := range ws[1:] {
		if w != "" {
			out += " " + w
		}
	}
	return out
}

func (m *machine) Describe() (lines []string) {
	for _, p := range m.procs {
		line := p.space.self.String() + ":"
		for _, c := range p.space.cells {
			if s := c.show(); s != "" {
				line += " " + c.header().name + "=" + s
			}
		}
		lines = append(lines, line)
	}
	return lines
}

func (m *machine) Why(self Peer, rule string) (blocked []string) {
	for pi, p := range m.procs {
		for ri, r := range m.world.Table.Rules {
			if m.world.Peers[pi] == self && r.name == rule && !r.on {
				m.vec.now.step++
				m.vec.now.instant++
				m.vec.now.guessing(guessYes, func() { blocked = append(blocked, why(&p.rules[ri], &m.tx)...) })
			}
		}
	}
	return blocked
}

func why(c *clause, tx *Tx) (blocked []string) {
	n := 1
	if c.bind != nil {
		n = c.bind(tx)
	}
	for i := range n {
		pr := probe{}
		tx.probe = &pr
		if !c.when(tx, i) && pr.blocked == "" {
			pr.blocked = "a conjunct without a name"
		}
		tx.probe = nil
		blocked = append(blocked, pr.blocked)
	}
	return blocked
}

func (m *machine) Tell(l uint32) string {
	plain, _ := m.variants.resolve(l)
	pi, ri, i := parts(plain)
	rules, open := m.rehearse(l)
	if pi == len(m.procs) {
		return words("move", rules)
	}
	who, more := m.world.Peers[pi].String(), ""
	if open {
		more = "(the turn goes on)"
	}
	switch ri {
	case doUnstart:
		return "no process has made its first turn"
	case doExpire:
		return words(who, "EXPIRE", m.procs[pi].space.timers[i].name)
	case doCrash:
		return words(who, "CRASH", more)
	case doSync:
		return words(who, "SYNC", more)
	case doHear:
		msg := m.net.msgs[i]
		return words(who, rules, fmt.Sprintf("from %s: %T%+v", msg.From, msg.Body, msg.Body), more)
	}
	return words(who, cmp.Or(rules, "ends its turn"))
}

// rehearse makes a step and takes it back. It returns the rules that begin the step, and whether
// the turn stays open. It may be called from within Successors.
func (m *machine) rehearse(l uint32) (rules string, open bool) {
	var told []string
	now := &m.vec.now
	src, err, then, path, used := m.src, m.err, m.then, now.path, now.used
	bindings, fixed := m.bindings, m.fixedDomain
	m.told, m.rehearsing, m.then = &told, true, nil
	defer func() {
		copy(m.vec.words, m.src)
		m.src, m.err, m.then, now.path, now.used = src, err, then, path, used
		m.told, m.rehearsing, m.bindings, m.fixedDomain = nil, false, bindings, fixed
	}()
	m.Do(l)
	return strings.Join(told[:len(told)-len(m.then)], ", "), m.turns.open != 0
}
