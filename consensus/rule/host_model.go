package rule

import (
	"fmt"
	"slices"
)

// start lets the host's model greet a process that is new or has crashed.
func (m *machine) start(pi int) {
	if m.world.Start != nil {
		m.proc = pi
		m.world.Start(&m.tx, m.ps[pi])
		m.answer(false)
	}
}

// answer delivers what Host has sent under World.PromptHost, each message in a turn of its own if
// turns is set.
func (m *machine) answer(turns bool) {
	m.answering = true
	for i := 0; i < len(m.answers) && m.err == nil; i++ {
		id := m.answers[i]
		pi := slices.Index(m.world.Peers, m.net.msgs[id].To)
		if i == restMax {
			m.err = fmt.Errorf("%s asks its host for ever", m.Running())
		} else if m.hear(pi, id) && turns {
			m.rest(pi)
		}
	}
	m.answering, m.answers = false, m.answers[:0]
}
