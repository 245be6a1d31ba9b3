package roundwalk

import (
	"errors"
	"math"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/consensus/rule"
)

// ErrStuck says that the processes have not reached their goal on a timely network.
var ErrStuck = errors.New("the network is timely and the faulty are silent")

// Role says when a move of the world is made.
type Role uint8

// The roles.
const (
	Hostile Role = iota // at random, in the first phase only
	Prompt              // whenever it is possible
	Repair              // rarely in the first phase, and before any timeout in the second
	Clock               // once in every Model.Period
)

// Model is a world and what a scheduler must know about it.
type Model struct {
	World  rule.World[any]
	Roles  map[string]Role // of the moves, by name
	Period time.Duration   // the usual timeout
	Lossy  bool            // messages of the first phase may be lost, and not only delayed

	// RareLeaders says that a correct process may not lead within the timeouts of the second phase.
	// Running out of them is then counted, and only a deadlock fails.
	RareLeaders bool

	// Goal is called when the network becomes timely, and returns a test of the later states. If it is
	// nil, walks have no second phase.
	Goal func(tx *rule.Tx, ps []any) func() Outcome

	// Upgrade, if not nil, selects the version that Table.New gives a process. Processes begin with
	// the old one and switch one by one, at the latest when the network becomes timely.
	Upgrade func(process int, upgraded bool)
}

// Outcome is the state of the second phase.
type Outcome uint8

// The outcomes.
const (
	Pending  Outcome = iota
	Reached          // the goal holds
	Outgrown         // the model cannot represent further progress
	waiting          // see Model.RareLeaders
)

// Result counts what walks have done.
type Result struct {
	Walks, Steps int
	Live         int  // walks that reached the goal
	Waiting      int  // walks that ran out of timeouts under Model.RareLeaders
	CutOff       int  // walks that ended at a limit of the model
	Switches     int  // upgrades in the first phase
	Timed        bool // the table has timers, or a Clock move was made
}

// walksPerMachine limits the values and messages that a machine remembers.
const walksPerMachine = 8

// Run makes walks until they have added so many steps to r. It returns an *explore.Violation, the
// error of World.Progress or of reopening a table, or nil.
func (m *Model) Run(seed uint64, steps int, r *Result) error {
	w := &m.World
	w.Turns, w.Unbatched, w.Once, w.Unsynced, w.UntrackedTimers, w.MessagesMax = true, true, false, false, false, math.MaxUint16
	var machine *rule.Machine[any]
	for number, end := uint64(0), r.Steps+steps; r.Steps < end; {
		if machine == nil || number%walksPerMachine == 0 {
			machine = w.Machine()
		}
		k := &walk{Model: m, machine: machine, random: rand.New(rand.NewPCG(seed, number))}
		k.run()
		r.Timed = r.Timed || k.steered.HasTimers() || k.clock.tick > 0
		if k.err != nil {
			return k.err
		}
		if k.panicked {
			machine = nil
		}
		if k.grown {
			continue
		}
		number++
		r.Walks, r.Steps, r.Switches = r.Walks+1, r.Steps+max(len(k.events), 1), r.Switches+k.switches
		switch k.outcome {
		case Reached:
			r.Live++
		case waiting:
			r.Waiting++
		case Outgrown:
			r.CutOff++
		}
	}
	return nil
}
