package rule

import (
	"context"
	"math/rand/v2"

	"github.com/synodkit/synod/consensus/internal/steer"
	"github.com/synodkit/synod/stm"
)

// Go compiles the methods of a generic type again in every package that can reach the type. Module
// and Machine therefore only forward to module and machine, which hold the state as an any.

func box[P any](p P) any { return p }

// unbox also accepts nil, which box returns for a nil interface.
func unbox[P any](state any) P {
	p, _ := state.(P)
	return p
}

// Module is a running instance of a table. Post and Offer may be called from any task; Run belongs to one.
type Module[P any] struct {
	State P // others may read its Outputs, by Seen, and nothing else

	untyped *module
}

// Open makes an instance of a table and restores what its store has.
func Open[P any](ctx context.Context, t Table[P], w Wiring) (*Module[P], error) {
	m, state, err := openModule(ctx, WrapTable(t, box[P], unbox[P]), w)
	if err != nil {
		return nil, err
	}
	return &Module[P]{unbox[P](state), m}, nil
}

// Post gives the module messages from a peer, in this order. It waits while the inbox is full.
func (m *Module[P]) Post(ctx context.Context, from Peer, bodies ...any) error {
	return m.untyped.Post(ctx, from, bodies...)
}

// Offer is Post as part of a transaction. It reports whether there was room for all.
func (m *Module[P]) Offer(tx *stm.Tx, from Peer, bodies ...any) bool {
	return m.untyped.Offer(tx, from, bodies...)
}

// Run runs the module until ctx ends, a rule says End, or something fails. After an error the module is finished: what
// it has not said stays unsaid, and a new Open goes on from the store.
func (m *Module[P]) Run(ctx context.Context) error { return m.untyped.Run(ctx) }

// Why says for each binding of a rule about state which conjunct blocks it now; "" for one that holds. It waits for
// the module to answer at the end of a turn.
func (m *Module[P]) Why(ctx context.Context, rule string) ([]string, error) {
	return m.untyped.Why(ctx, rule)
}

// Turn waits until there is something to do and does it: messages in the order in which they came, then the rules
// about state in table order until none holds, all in one transaction.
func (m *Module[P]) Turn(ctx context.Context) error { return m.untyped.Turn(ctx) }

// Machine is a world's transitions over a state vector, one step at a time: for programs that search, and for those
// that follow somebody else's trace. A network loses, duplicates and reorders: what has been said can be heard at any
// time, any number of times, or never.
type Machine[P any] struct {
	untyped *machine
	ps      []P
}

// Machine builds the world's processes over one state vector. If a rule panics before the first
// state, the panic is put off until the machine begins, loads or steps, so that Running can name it.
func (w World[P]) Machine() *Machine[P] {
	erased, ok := any(w).(World[any])
	if !ok {
		erased = WrapWorld(w, box[P], unbox[P])
	}
	m := newMachine(erased)
	return &Machine[P]{m, convertAll(m.ps, unbox[P])}
}

// Processes are the instances, in the order of World.Peers, and a Tx to read them with.
func (m *Machine[P]) Processes() (*Tx, []P) { return &m.untyped.observer, m.ps }

// Caveats returns what the machine has noticed so far.
func (m *Machine[P]) Caveats() Caveats { return m.untyped.Caveats() }

// State is the current state; it is overwritten by the next step.
func (m *Machine[P]) State() []uint64 { return m.untyped.State() }

// Load makes state the current one.
func (m *Machine[P]) Load(state []uint64) { m.untyped.Load(state) }

// Err is what the last step broke: a contract, or a promise such as to say one thing a slot.
func (m *Machine[P]) Err() error { return m.untyped.Err() }

// Running names the process and rule whose guard or action is running, for the report of a panic.
func (m *Machine[P]) Running() string { return m.untyped.Running() }

// Fired says how often each rule of the table has fired.
func (m *Machine[P]) Fired() map[string]int { return m.untyped.Fired() }

// Then names the rules that have fired in the last step besides its first: see World.Turns.
func (m *Machine[P]) Then() (names []string) { return m.untyped.Then() }

// Successors makes every step that the current state allows, each from that state, and calls visit after each with
// the new one in State, until visit is false. Give a panic to World.Grow.
func (m *Machine[P]) Successors(visit func(uint32) bool) { m.untyped.Successors(visit) }

// Do makes the step l, which the current state must allow.
func (m *Machine[P]) Do(l uint32) { m.untyped.Do(l) }

// Durable returns the names of the table's durable Vars, Logs and Pools.
func (m *Machine[P]) Durable() (names []string) { return m.untyped.Durable() }

// Drop deletes a conjunct of a rule.
func (m *Machine[P]) Drop(rule, conjunct string) { m.untyped.Drop(rule, conjunct) }

// Conjuncts makes seen be told of each conjunct that is evaluated. It costs time.
func (m *Machine[P]) Conjuncts(seen func(rule, conjunct string)) { m.untyped.Conjuncts(seen) }

// Blocked reports whether, since Conjuncts, a guard was false that would have held without this conjunct. If none was, no step depends on it.
func (m *Machine[P]) Blocked(rule, name string) bool { return m.untyped.Blocked(rule, name) }

// Describe lists the state of every process, one line each.
func (m *Machine[P]) Describe() (lines []string) { return m.untyped.Describe() }

// Why says for each binding of a rule about state which conjunct blocks it now; "" for one that holds. It assumes
// that every fact has arrived and every running timer has expired.
func (m *Machine[P]) Why(self Peer, rule string) (blocked []string) { return m.untyped.Why(self, rule) }

// Tell says in words what step l of the current state is.
func (m *Machine[P]) Tell(l uint32) string { return m.untyped.Tell(l) }

// Actor returns the process that makes step l. It returns false for a move and for a crash.
func (m *Machine[P]) Actor(l uint32) (Peer, bool) { return m.untyped.Actor(l) }

// Sample makes one random step that changes the state and stays within World.Bound, or that sets
// Err. It returns the step's label, or false if it finds none or the state has outgrown a limit of
// the model. It does not enumerate the successors, so World.SeparateViews makes it faster. Give a
// panic to World.Grow.
func (m *Machine[P]) Sample(random *rand.Rand) (l uint32, ok bool) { return m.untyped.Sample(random) }

// Begin makes the world's first state the current one: if steps are turns, each process has made its first. Whoever has called Drop begins again.
func (m *Machine[P]) Begin() { m.untyped.Begin() }

// InTurn reports whether, under World.Turns, a process is between two messages of one turn or before
// its first turn. Nobody can observe such a state, so invariants and goals do not apply to it.
func (m *Machine[P]) InTurn() bool { return m.untyped.InTurn() }

// Steer lets a scheduler choose the steps from the current state on. It is for package consensus/assure.
func (m *Machine[P]) Steer(s steer.Scheduler) steer.Machine {
	return m.untyped.steer(s, func(i int) { m.ps[i] = unbox[P](m.untyped.ps[i]) })
}
