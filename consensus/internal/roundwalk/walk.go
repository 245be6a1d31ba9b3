package roundwalk

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/internal/steer"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

// walk is one walk. It implements steer.Scheduler.
type walk struct {
	*Model
	machine *rule.Machine[any]
	steered steer.Machine
	random  *rand.Rand

	network  network
	clock    clock
	timely   bool
	refused  bool // World.Bound has refused the last attempt
	atBound  bool
	resting  []bool // by process: no rule holds
	upgraded []bool
	events   []event

	crashes, switches int
	outcome           Outcome
	broken            error // a property
	err               error
	panicked, grown   bool
}

// event is a step that was made.
type event struct {
	steer.Step
	label           uint32
	timely, upgrade bool
}

// stateWordsMax is half of the largest state of a model, so that a part of it can still double.
const stateWordsMax = 2048

func (k *walk) run() {
	defer func() {
		r := recover()
		_, limit := r.(interface{ ModelLimit() })
		switch larger := k.World; {
		case r == nil:
		case larger.Grow(r) || limit:
			if k.grown = !limit && len(k.machine.State()) < stateWordsMax; k.grown {
				k.World = larger
			}
			k.panicked, k.outcome = true, Outgrown
		default:
			k.broken = fmt.Errorf("%w: in or after %s: %v", explore.ErrPanic, k.machine.Running(), r)
		}
		if k.broken != nil {
			k.err = k.violation()
		}
	}()
	k.resting, k.network = make([]bool, len(k.World.Peers)), newNetwork(k.random, k.World.Peers)
	k.begin()
	k.network.send(k.steered.Sent())
	k.clock.update(k.steered.Timers(), k.random)
	k.check()
	k.attack()
	if k.Goal != nil && k.running() {
		k.stabilize()
	}
}

// begin returns the machine to its first state, with the old version everywhere.
func (k *walk) begin() {
	k.steered, k.upgraded = k.machine.Steer(k), make([]bool, len(k.World.Peers))
	for p := 0; k.Upgrade != nil && p < len(k.upgraded); p++ {
		k.reopen(p, false)
	}
	k.machine.Begin()
	k.steered = k.machine.Steer(k)
}

func (k *walk) running() bool { return k.broken == nil && k.err == nil }

func (k *walk) Arrived(process int, f steer.Fact) bool {
	if k.timely {
		return !f.Faulty || f.Held || f.Lost // the host journals and relays what it receives
	}
	return k.network.arrived(process, f)
}

func (k *walk) Allows() bool {
	k.refused = !k.timely && k.World.Bound != nil && !k.World.Bound(k.machine.Processes())
	return !k.refused
}

// try makes a step if it is possible, and checks the new state.
func (k *walk) try(s steer.Step) bool {
	if !k.running() {
		return false
	}
	label, ok := k.steered.Try(s, k.random)
	if !ok {
		return false
	}
	k.events = append(k.events, event{Step: s, label: label, timely: k.timely})
	k.network.send(k.steered.Sent())
	k.clock.update(k.steered.Timers(), k.random)
	if s.Kind == steer.Expire {
		k.resting[s.Process] = false
		k.turn(s.Process)
		return true
	}
	if s.Kind == steer.Crash {
		k.network.repeat(s.Process)
	}
	clear(k.resting)
	k.resting[s.Process] = s.Kind == steer.Turn
	k.check()
	return true
}

func (k *walk) check() {
	if k.broken = k.machine.Err(); k.broken == nil {
		k.broken = k.World.Invariant(k.machine.Processes())
	}
	if k.broken == nil && k.World.Lemmas != nil {
		if err := k.World.Lemmas(k.machine.Processes()); err != nil {
			k.broken = fmt.Errorf("%w: %w", explore.ErrLemma, err)
		}
	}
	if k.running() && k.World.Progress != nil {
		k.err = k.World.Progress(len(k.events))
	}
}

func (k *walk) turn(process int) bool {
	if k.resting[process] {
		return false
	}
	k.resting[process], k.network.missed[process] = true, k.network.missed[process][:0]
	return k.try(steer.Step{Kind: steer.Turn, Process: process})
}

// work makes one step that needs neither time nor the adversary, if there is one.
func (k *walk) work() bool {
	const sources = 3
	for i, first := 0, k.random.IntN(sources); i < sources; i++ {
		source := (first + i) % sources
		if source == 0 && k.move(Prompt) || source == 1 && k.deliver() || source == 2 && slices.ContainsFunc(k.random.Perm(len(k.resting)), k.turn) {
			return true
		}
	}
	return false
}

// deliver hands messages over until a rule takes one. One that leads out of bounds ends the first phase.
func (k *walk) deliver() bool {
	for {
		m, ok := k.network.next(k.timely)
		if !ok {
			return false
		}
		k.refused = false
		taken := k.try(m.Step)
		if k.refused {
			k.network.first, k.atBound = slices.Insert(k.network.first, 0, m), true
			return false
		}
		if m.Fact {
			k.network.facts = append(k.network.facts, m)
		}
		if taken {
			return true
		}
	}
}

// move makes one move of a role, if there is one.
func (k *walk) move(role Role) bool {
	return slices.ContainsFunc(k.random.Perm(len(k.World.Moves)), func(i int) bool {
		return k.Roles[k.World.Moves[i].Name()] == role && k.try(steer.Step{Kind: steer.Move, Index: i})
	})
}

func (k *walk) reopen(process int, upgraded bool) {
	k.upgraded[process] = upgraded
	k.Upgrade(process, upgraded)
	if err := k.steered.Reopen(process); err != nil {
		k.err = err
	}
}

// upgrade restarts a process with the new version. It returns false if that is done or out of bounds.
func (k *walk) upgrade(process int) bool {
	if k.Upgrade == nil || k.upgraded[process] || !k.running() {
		return false
	}
	k.reopen(process, true)
	if !k.try(steer.Step{Kind: steer.Crash, Process: process}) {
		k.reopen(process, false)
		return false
	}
	k.events[len(k.events)-1].upgrade = true
	return true
}

// timelyShown is how many steps of a fruitless second phase a counterexample lists.
const timelyShown = 60

// violation replays the walk to describe it.
func (k *walk) violation() *explore.Violation {
	v, timely := &explore.Violation{Err: k.broken, State: k.machine.Describe()}, 0
	if len(k.events) == 0 {
		return v
	}
	k.begin()
	for i, e := range k.events {
		if e.timely {
			if timely++; timely == 1 {
				v.Story = append(v.Story, "THE NETWORK BECOMES TIMELY")
			} else if timely > timelyShown && errors.Is(v.Err, ErrStuck) {
				v.Story = append(v.Story, fmt.Sprintf("and %d more steps", len(k.events)-i))
				break
			}
		}
		if e.upgrade {
			k.reopen(e.Process, true)
		}
		told := k.machine.Tell(e.label)
		if e.upgrade {
			told = fmt.Sprintf("%v SWITCHES to the new version", k.World.Peers[e.Process])
		}
		k.machine.Do(e.label)
		if len(k.machine.Then()) > 0 {
			told += ", then " + strings.Join(k.machine.Then(), ", ")
		}
		v.Story = append(v.Story, told)
	}
	return v
}
