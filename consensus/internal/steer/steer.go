package steer

import (
	"math/rand/v2"
	"time"
)

// Scheduler answers the questions that arise within a step.
type Scheduler interface {
	// Arrived reports whether a fact has reached a process. The answer must not change within a step.
	Arrived(process int, f Fact) bool

	// Allows reports whether the state after a step may be entered.
	Allows() bool
}

// Fact describes a fact of a pool by numbers, which are stable for one machine.
type Fact struct {
	Slot          int  // unique among all pools
	Author        int  // a rule.Peer
	Value, Values int  // which of the author's values in the slot, from 1, and their number; 0 stands for any
	Faulty        bool // its author is
	Held          bool // the author is faulty, and a correct process has the fact
	Lost          bool // the author is faulty, and a correct process had the fact when it crashed
}

// Kind is the kind of a step.
type Kind uint8

// The kinds.
const (
	Turn    Kind = iota // the process fires the rules that hold
	Deliver             // it receives message Index
	Expire              // its timer Index expires
	Crash               // it restarts from its durable state
	Move                // World.Moves[Index] fires for a random binding
)

// Step is a step to try.
type Step struct {
	Kind           Kind
	Process, Index int
}

// Message is one copy of a message for one receiver.
type Message struct {
	Step
	From int  // a rule.Peer
	Fact bool // it carries a fact of a pool
}

// Timer is a running timer.
type Timer struct {
	Step
	Duration time.Duration
	Arming   uint64 // changes whenever the timer is set
}

// Machine is a model under the control of a Scheduler.
type Machine interface {
	// Try makes a step if it is possible. Its label can be replayed without the scheduler.
	Try(s Step, random *rand.Rand) (label uint32, ok bool)

	// Sent returns the messages of the last step in order, or before any step those in flight.
	Sent() []Message

	// Timers returns the running timers.
	Timers() []Timer

	// HasTimers reports whether the table declares any.
	HasTimers() bool

	// Reopen makes a process again with Table.New and keeps its state. The new instance must declare
	// the same cells. A Crash should follow.
	Reopen(process int) error
}
