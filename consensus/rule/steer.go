package rule

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
	"unsafe"

	"github.com/synodkit/synod/consensus/internal/steer"
)

// steered implements steer.Machine.
type steered struct {
	m         *machine
	scheduler steer.Scheduler
	reopened  func(process int)
	sent      []steer.Message
	lost      []byte // the union of the views that crashes have emptied
}

func (m *machine) steer(scheduler steer.Scheduler, reopened func(int)) steer.Machine {
	s := &steered{m: m, scheduler: scheduler, reopened: reopened, lost: make([]byte, len(m.procs[0].space.view))}
	for id := range m.net.msgs {
		if isSet(m.net.bag, id) {
			s.post(id)
		}
	}
	return s
}

// post notes a message for each of its receivers.
func (s *steered) post(id int) {
	msg := s.m.net.msgs[id]
	fact := slices.ContainsFunc(s.m.procs[0].space.pools, func(p *modelPool) bool { _, ok := p.types.unwrap(msg.Body); return ok })
	for pi, self := range s.m.world.Peers {
		if msg.reaches(self) {
			s.sent = append(s.sent, steer.Message{Step: steer.Step{Kind: steer.Deliver, Process: pi, Index: id}, From: int(msg.From), Fact: fact})
		}
	}
}

func (s *steered) Sent() []steer.Message { return s.sent }

func (s *steered) HasTimers() bool { return len(s.m.procs[0].space.timers) > 0 }

func (s *steered) Timers() (timers []steer.Timer) {
	for pi, p := range s.m.procs {
		for i, t := range p.space.timers {
			if t.is(running) {
				step := steer.Step{Kind: steer.Expire, Process: pi, Index: i}
				timers = append(timers, steer.Timer{Step: step, Duration: time.Duration(t.model.duration), Arming: t.model.arming})
			}
		}
	}
	return timers
}

func (s *steered) Try(step steer.Step, random *rand.Rand) (uint32, bool) {
	m, now := s.m, &s.m.vec.now
	m.prepare()
	now.random, now.steered = random.Float64, s
	defer func() { now.random, now.steered = nil, nil }()
	switch step.Kind {
	case steer.Turn:
		return s.attempt(label(step.Process, doTurn, 0))
	case steer.Deliver:
		return s.attempt(label(step.Process, doHear, step.Index))
	case steer.Expire:
		return s.attempt(label(step.Process, doExpire, step.Index))
	case steer.Crash:
		for i, mark := range m.procs[step.Process].space.view {
			s.lost[i] |= mark &^ markOffered
		}
		return s.attempt(label(step.Process, doCrash, 0))
	}
	m.sampleDomain(len(m.procs), step.Index)
	for _, binding := range random.Perm(len(m.sampler.bindings)) {
		if l, ok := s.attempt(label(len(m.procs), step.Index, binding)); ok {
			return l, true
		}
	}
	return 0, false
}

func (s *steered) attempt(l uint32) (uint32, bool) {
	m, now := s.m, &s.m.vec.now
	now.path, s.sent = now.path[:0], s.sent[:0]
	if m.attempt(l, true) && (m.err != nil || s.scheduler.Allows()) {
		return m.variants.name(l, now.path[:now.used]), true
	}
	copy(m.vec.words, m.src)
	return 0, false
}

// arrived asks the scheduler about a fact, for the process whose rule runs.
func (s *steered) arrived(e *entry) bool {
	r := e.row
	f := steer.Fact{Slot: r.id, Author: int(e.author), Value: e.number, Values: len(r.facts[e.author])}
	if f.Faulty = slices.Contains(s.m.world.Faulty, e.author); f.Faulty {
		s.locate(&f, e)
	}
	if e.number == 0 {
		for _, named := range r.facts[e.author] {
			s.locate(&f, named)
		}
	}
	return s.scheduler.Arrived(s.m.proc, f)
}

// locate adds to f whether a process has or had e.
func (s *steered) locate(f *steer.Fact, e *entry) {
	if e.index == 0 {
		return
	}
	f.Lost = f.Lost || s.lost[e.index-1] != 0
	for i := range s.m.procs {
		f.Held = f.Held || s.m.procs[i].space.rank(&e.receipt) != 0
	}
}

// odds returns the probability that a fact has arrived: p, unless a scheduler decides.
func (c *choices) odds(e *entry, p float64) float64 {
	if c.steered == nil {
		return p
	}
	return certain(c.steered.arrived(e))
}

func certain(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

// Reopen declares the new cells over the bytes of the old ones.
func (s *steered) Reopen(pi int) error {
	m, old := s.m, s.m.procs[pi]
	state, used := slices.Clone(m.vec.state()), m.vec.used
	m.vec.used = old.offset
	clear(old.local)
	p := m.newProcess(old.space.self)
	same := len(p.local) == len(old.local) && slices.EqualFunc(p.space.cells, old.space.cells, func(a, b cell) bool {
		return a.header().name == b.header().name && a.header().off == b.header().off
	})
	if same { // a crash restores the new initial values
		copy(unsafe.Slice((*byte)(unsafe.Pointer(&m.first[0])), used)[p.offset:], p.local)
	}
	m.vec.used = used
	copy(m.vec.words, state)
	if !same {
		return fmt.Errorf("rule: %v declares other cells when it reopens table %s", old.space.self, m.world.Table.Name)
	}
	p.space.view = old.space.view
	m.procs[pi], m.ps[pi] = p, p.p
	for i, r := range m.world.Moves {
		m.moves[i] = r.make(m.ps)
	}
	s.reopened(pi)
	return nil
}
