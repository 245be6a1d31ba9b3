package rule

import "maps"

// World is a protocol with everything that surrounds it, small enough to look at all of it: for package explore.
type World[P any] struct {
	Table  Table[P]
	Peers  []Peer      // the correct processes, each an instance of Table
	Faulty []Peer      // authors that may say anything in a pool, or what FaultyFacts lists for it
	Moves  []Rule[[]P] // what the surroundings may do, by Upon and For: clients, faulty processes; they use Tx.Inject

	Crashes     int  // in all; a crash keeps what is Durable
	Turns       bool // a step is a turn: messages, facts or timers, with all that follows from them; else it is one rule
	Once        bool // the network does not double messages: each receiver gets one at most as often as it was sent
	Unsynced    bool // a crash may also lose what is not yet synced: for tables that use Early; Outputs then are seen before they are shown
	MessagesMax int  // different messages in all; default 256

	Invariant func(tx *Tx, ps []P) error // must be nil in every state: what the protocol promises
	Lemmas    func(tx *Tx, ps []P) error // so must this: what helps to see why. It may say no more than a guard does
	Goal      func(tx *Tx, ps []P) bool  // counted; a protocol that never gets there proves nothing
	Bound     func(tx *Tx, ps []P) bool  // states for which it is false are not entered
	StatesMax int                        // give up beyond; default 20 million

	// FaultyFacts lists what the faulty authors may say, by pool. A pool needs a list if a rule asks
	// for its Values or takes its facts with On, since "anything" cannot be enumerated.
	FaultyFacts []FaultyFacts

	// SeparateViews tracks which facts each process has received. Without it the model starts with
	// one view for all, which has far fewer states, and sets this once a rule can tell the difference.
	SeparateViews bool

	// UntrackedTimers keeps timers out of the state: each step may find any timer unarmed, running or
	// expired. The model is smaller and misses nothing, but has steps that no module can make.
	// Invariants, contracts and moves then see every timer as expired.
	UntrackedTimers bool

	// Unbatched bounds a model with Turns to one message per turn, and none in a first turn. Modules
	// take up to Wiring.DrainMax, so check some model of the table without this bound.
	Unbatched bool

	// Progress, if not nil, is called now and then with the number of states that a search or walk
	// has visited. An error ends the run, and is its result.
	Progress func(states int) error

	// Host, if not nil, models the program around a process. It is called within the action that sends
	// m to Host, even if a module would hold m until a sync. It may answer with Tx.Inject from Host.
	Host func(tx *Tx, p P, m Message)

	// PromptHost makes a process handle messages from Host in order, within the step that injects
	// them. That saves many states. A delay of the host must then be modelled by a move.
	PromptHost bool

	// Start, if not nil, is called at each start of p, before any rule. It may inject from Host.
	Start func(tx *Tx, p P)

	// Forget names a durable cell that a crash resets nevertheless, to show that it must be durable.
	Forget string

	room        map[string]int // of pools, in slots, as learnt by Grow
	expirySteps bool           // timers also expire when no rule asks
}

// tooSmall is the panic of a vector that has no room for another slot or message.
type tooSmall struct {
	what string
	had  int
}

// refinement is the panic of a model that has found one of its reductions unsound for the table.
type refinement string

const (
	needSeparateViews refinement = "rule: the table needs World.SeparateViews: give this panic to World.Grow"
	needExpirySteps   refinement = "rule: a timer is read outside of the rules: give this panic to World.Grow"
)

// overLimit is the panic of a model that cannot grow any further.
type overLimit string

// ModelLimit lets package explore tell this panic from that of a rule.
func (overLimit) ModelLimit() {}

const viewRoom = "\x00views" // in World.room

// Grow gives room to what a machine of this world has panicked for, or switches off the reduction that it
// found unsound, and reports whether it was that. A search begins again then: states are vectors of one length.
func (w *World[P]) Grow(panicked any) bool {
	if r, ok := panicked.(refinement); ok {
		w.SeparateViews = w.SeparateViews || r == needSeparateViews
		w.expirySteps = w.expirySteps || r == needExpirySteps
		return true
	}
	t, ok := panicked.(tooSmall)
	if ok {
		room := maps.Clone(w.room)
		if room == nil {
			room = map[string]int{}
		}
		room[t.what] = 2 * t.had
		w.room = room
	}
	return ok
}

const roomMin = 8
