package rule

import (
	"math"
	"math/rand/v2"
	"slices"
)

// sampler biases a random walk. With uniform choices, timeouts, crashes and stale messages would
// crowd out progress. Instead each process, rule and kind of message has a speed that is drawn
// again now and then, so that a walk has calm stretches, slow processes and bursts of timeouts.
type sampler struct {
	procs, rules, moves    []float64
	kinds                  [16]float64 // of messages
	turn, arrival, horizon float64
	tried                  []uint32 // by message, a bit for each process
	steps                  []weighted
	bindings               []int
}

type weighted struct {
	label  uint32
	weight float64
}

const (
	stretchSteps = 40 // the mean number of steps between draws
	samplePasses = 6  // over all candidates, before a state counts as final
	rareWeight   = 0.02
	staleWeight  = 0.02 // shared by the messages that were tried before
	lossRate     = 0.05
)

func (m *machine) Sample(random *rand.Rand) (l uint32, ok bool) {
	now, s := &m.vec.now, &m.sampler
	defer func() {
		now.random = nil
		if r := recover(); r != nil {
			_, over := r.(overLimit)
			if _, small := r.(tooSmall); !over && (!small || m.vec.used <= vectorBytesMax/2) {
				panic(r)
			}
			copy(m.vec.words, m.src)
		}
	}()
	m.prepare()
	if s.procs == nil || random.IntN(stretchSteps) == 0 {
		m.drawSpeeds(random)
	}
	now.random, now.arrival, now.horizon = random.Float64, s.arrival, s.horizon
	for pass := 0; pass < samplePasses && !ok; pass++ {
		l, ok = m.samplePass(random)
		now.arrival, now.horizon = [...]float64{1, 0.2, 0.9}[pass%3], math.Inf(1)
	}
	m.checkExpiry()
	return l, ok
}

func (m *machine) drawSpeeds(random *rand.Rand) {
	s := &m.sampler
	if s.procs == nil {
		s.procs, s.rules, s.moves = make([]float64, len(m.procs)), make([]float64, len(m.fired)), make([]float64, len(m.moves))
	}
	oneOf := func(xs ...float64) float64 { return xs[random.IntN(len(xs))] }
	fill := func(speeds []float64, xs ...float64) {
		for i := range speeds {
			speeds[i] = oneOf(xs...)
		}
	}
	fill(s.procs, 1, 1, 1, 0.002)
	fill(s.rules, 1, 1, 0.1, 0.01)
	fill(s.moves, 0.5, 0.05, 0.005, 0.001)
	fill(s.kinds[:], 1, 1, 1, 0.05)
	s.turn, s.arrival = oneOf(0.1, 0.02, 0.005), oneOf(0.5, 0.9, 0.99)
	durations := []float64{math.Inf(1)}
	for _, p := range m.procs {
		for _, t := range p.space.timers {
			if t.is(running) {
				durations = append(durations, t.model.duration)
			}
		}
	}
	s.horizon = oneOf(durations...) * oneOf(1, 0.3, 0.3)
}

func (m *machine) weight(l uint32) float64 {
	s := &m.sampler
	pi, ri, i := parts(l)
	switch {
	case pi == len(m.procs):
		return s.moves[ri]
	case ri < rulesMax:
		return s.procs[pi] * s.rules[ri]
	case ri == doTurn:
		return s.turn
	case ri == doCrash:
		return s.turn * rareWeight
	case ri == doExpire, ri == doUnstart:
		return rareWeight
	case ri == doSync:
		return s.procs[pi]
	case s.tried[i]&(1<<pi) != 0:
		return s.procs[pi] * staleWeight / float64(len(s.tried))
	}
	weight := s.procs[pi] * s.kinds[m.net.msgs[i].kind%len(s.kinds)]
	if from := slices.Index(m.world.Peers, m.net.msgs[i].From); from >= 0 {
		weight *= s.procs[from]
	}
	return weight
}

// samplePass tries the candidates in a weighted random order until one is possible.
func (m *machine) samplePass(random *rand.Rand) (uint32, bool) {
	s, total := &m.sampler, 0.0
	s.tried = append(s.tried, make([]uint32, len(m.net.msgs)-len(s.tried))...)
	s.steps = s.steps[:0]
	m.candidates(func(l uint32) bool {
		w := m.weight(l)
		s.steps, total = append(s.steps, weighted{l, w}), total+w
		return true
	})
	for last := len(s.steps) - 1; last >= 0; last-- {
		k := last
		for x := random.Float64() * total; k > 0 && x >= s.steps[k].weight; k-- {
			x -= s.steps[k].weight
		}
		step := s.steps[k]
		s.steps[k], total = s.steps[last], total-step.weight
		if l, ok := m.sampleStep(step.label, random); ok {
			return l, true
		}
	}
	return 0, false
}

// sampleStep tries the bindings of a candidate in random order.
func (m *machine) sampleStep(l uint32, random *rand.Rand) (uint32, bool) {
	now, s := &m.vec.now, &m.sampler
	pi, ri, id := parts(l)
	now.expiry = rareWeight * s.turn
	if ri == doTurn {
		now.expiry = 0.4
	}
	if ri == doHear {
		s.tried[id] |= 1 << pi
		if random.Float64() < lossRate {
			return 0, false
		}
	}
	domainChoices, bound := m.sampleDomain(pi, ri)
	for n := len(s.bindings); n > 0; n-- {
		k := random.IntN(n)
		step := l + uint32(s.bindings[k])
		s.bindings[k], now.path = s.bindings[n-1], now.path[:domainChoices]
		possible := m.attempt(step, bound)
		if possible && (m.err != nil || !m.unchanged() && (m.world.Bound == nil || m.world.Bound(&m.observer, m.ps))) {
			if ri == doHear && !isSet(m.net.bag, id) {
				s.tried[id] = 0 // consumed: the next one is new
			}
			return m.variants.name(step, now.path[:now.used]), true
		}
		if possible || now.touched {
			copy(m.vec.words, m.src)
		}
	}
	return 0, false
}

// sampleDomain lists the bindings worth an attempt. It returns how many choices the domain took, and
// whether it is independent of them. If not, each attempt evaluates it again, so the guards are asked first.
func (m *machine) sampleDomain(pi, ri int) (choices int, fixed bool) {
	now, s, n := &m.vec.now, &m.sampler, 1
	now.begin()
	now.path, s.bindings, m.proc = now.path[:0], s.bindings[:0], pi
	if pi == len(m.procs) && m.moves[ri].bind != nil {
		n = m.moves[ri].bind(&m.observer)
	} else if pi < len(m.procs) && ri < rulesMax {
		n = m.domain(pi, ri)
	}
	choices, fixed = now.used, !now.touched
	for i := 0; m.within(i, n); i++ {
		if fixed || m.holds(pi, ri, i) {
			s.bindings = append(s.bindings, i)
		}
	}
	if !fixed {
		copy(m.vec.words, m.src)
	}
	return choices, fixed
}
