package rule

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// machine implements Machine for every type of state.
type machine struct {
	world    World[any]
	vec      *vector
	procs    []process
	ps       []any
	moves    []clause
	net      network
	tx       Tx // of rules
	observer Tx // of invariants, contracts and moves
	was      Tx // reads the state before
	probe    probe
	drop     int               // a conjunct of this rule is deleted; -1: none
	alone    map[conjunct]bool // what has blocked a guard by itself; nil: nobody wants to know
	crash    *uint32
	first    []uint64
	src      []uint64 // before this step
	pre      []uint64 // before this rule, if it has postconditions
	err      error
	proc     int // whose rule runs
	rule     int // which
	fired    []int
	then     []int // rules that have fired in the last step besides its first

	origin      []uint64 // holds src while steps are enumerated
	spontaneous []int    // what a process may do without a message: its rules about state, or doTurn
	variants    variants
	bindings    int       // the largest domain of the candidate that is being enumerated
	fixedDomain bool      // its domain depends on no choice
	rehearsing  bool      // firings are neither counted nor checked against contracts
	told        *[]string // collects the rules that fire, for Tell

	chose bool // an action has called Choose
	turns *turnState
	begun []uint64 // the state after Begin
	eager uint32   // the processes whose first turn a message could have preceded

	started   []uint64 // the state before the first turns
	answers   []int    // messages from Host that this step has yet to deliver
	answering bool
	unbegun   any // the panic of the Begin in World.Machine, until the next Begin

	key        []byte
	viewBudget int
	viewRandom *rand.Rand
	sampler    sampler
}

type process struct {
	p      any
	space  *Space
	rules  []clause
	local  []byte                  // its cells in the vector
	offset uintptr                 // of local
	checks map[string]*localChecks // by the content of local
	check  *localChecks            // of the current state
}

func newMachine(w World[any]) *machine {
	if w.MessagesMax == 0 {
		w.MessagesMax = 256
	}
	if len(w.Table.Rules) >= rulesMax || len(w.Peers) == 0 || len(w.Peers) > 32 || w.MessagesMax > lowMask {
		panic("rule: a world has 1 to 32 processes, at most a thousand rules and at most 65,535 messages")
	}
	for {
		if m := build(&w); m != nil {
			return m
		}
	}
}

// build returns nil if w had to grow.
func build(w *World[any]) (built *machine) {
	defer func() {
		if r := recover(); r != nil && !w.Grow(r) {
			panic(r)
		}
	}()
	m := &machine{world: *w, vec: newVector(), drop: -1, turns: &turnState{}, viewRandom: rand.New(rand.NewPCG(1, 1))}
	m.vec.faulty, m.vec.room, m.vec.untracked, m.vec.turns = w.Faulty, w.room, w.UntrackedTimers, w.Turns
	m.vec.crashes = w.Crashes > 0
	m.vec.now.begin()
	m.tx, m.observer = Tx{out: m, acting: true}, Tx{out: m}
	m.variants.labels = map[string]uint32{}
	m.fired, m.viewBudget = make([]int, len(w.Table.Rules)), viewsAtFirst
	for _, self := range w.Peers {
		p := m.newProcess(self)
		m.procs, m.ps = append(m.procs, p), append(m.ps, p.p)
	}
	if w.Forget != "" && !slices.Contains(m.Durable(), w.Forget) {
		panic(fmt.Sprintf("rule: World.Forget is %q; the durable cells are %q", w.Forget, m.Durable()))
	}
	for _, r := range w.Moves {
		m.moves = append(m.moves, r.make(m.ps))
	}
	for ri, r := range w.Table.Rules {
		if !r.on {
			m.spontaneous = append(m.spontaneous, ri)
		}
	}
	if w.Turns {
		p, _ := m.vec.place(8, 4)
		m.spontaneous, m.turns = []int{doTurn}, (*turnState)(p)
	}
	p, _ := m.vec.place(4, 4)
	m.crash = (*uint32)(p)
	m.net.init(m.vec, w)
	if w.Unsynced {
		m.shadow()
	}
	m.connectPools()
	m.first, m.origin = slices.Clone(m.vec.state()), slices.Clone(m.vec.state())
	defer func() {
		if r := recover(); r != nil && !w.Grow(r) {
			m.unbegun, built = r, m
		}
	}()
	m.Begin()
	return m
}

func (m *machine) newProcess(self Peer) process {
	s, from := &Space{self: self, vec: m.vec}, m.vec.used
	p := process{p: m.world.Table.New(s), space: s, offset: from, checks: map[string]*localChecks{}}
	s.sealed, p.local = true, m.vec.bytes(from, m.vec.used-from)
	for _, r := range m.world.Table.Rules {
		p.rules = append(p.rules, r.make(p.p))
	}
	return p
}

// connectPools places the pools and the views. A turn fires every rule that holds, so it depends on
// what has not arrived: turns always need separate views.
func (m *machine) connectPools() {
	for _, list := range m.world.FaultyFacts {
		if m.vec.pools[list.pool] == nil {
			panic(fmt.Sprintf("rule: FaultyFacts: table %s has no pool %q", m.world.Table.Name, list.pool))
		}
	}
	m.vec.partial = len(m.vec.pools) > 0 && (m.world.SeparateViews || m.world.Turns)
	for _, p := range m.procs {
		if m.vec.partial {
			n := uintptr(max(viewMin, m.vec.room[viewRoom]))
			_, off := m.vec.place(n, 1)
			p.space.view = m.vec.bytes(off, n)
		}
		for _, pool := range p.space.pools {
			for _, msg := range pool.connect(m.world.FaultyFacts, m.net.on) {
				m.post(msg, m.net.bag, false)
			}
		}
	}
}

// Caveats qualify the steps that a Machine has made.
type Caveats struct {
	// Unsound, if not nil, says why running modules have steps that the model lacks.
	Unsound error
	// SampledViews counts the steps with too many partial views to compare each with the shared
	// view. A sample was compared instead. World.SeparateViews needs no comparison.
	SampledViews int
	// Early reports that a rule has sent a message to a process with Tx.Early. What a crash loses
	// after that is modelled only under World.Unsynced.
	Early bool
}

func (m *machine) Caveats() Caveats { return m.vec.caveats }

func (m *machine) State() []uint64 { return m.vec.state() }

func (m *machine) Load(state []uint64) {
	m.checkBegun()
	copy(m.vec.state(), state)
	m.src, m.err, m.tx.resting, m.tx.probe = state, nil, false, nil
}

func (m *machine) Err() error { return m.err }

func (m *machine) Running() string {
	if m.proc >= len(m.procs) {
		return "a move"
	}
	return words(m.world.Peers[m.proc].String(), m.world.Table.Rules[m.rule].name)
}

func (m *machine) Fired() map[string]int {
	fired := map[string]int{}
	for i, r := range m.world.Table.Rules {
		fired[r.name] += m.fired[i]
	}
	return fired
}

func (m *machine) Then() (names []string) {
	for _, ri := range m.then {
		names = append(names, m.world.Table.Rules[ri].name)
	}
	return names
}
