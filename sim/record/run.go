package record

import (
	"fmt"
	"strings"
	"time"
)

// Run is one run. The zero Run has done nothing.
type Run struct {
	Tasks    []Task
	Vars     []string // their labels, or their numbers; contexts too
	Origins  []string // of each Var: "created at file:line" or "first used at file:line"; "" for a context
	Steps    []Step
	Messages []Message
	Faults   []Fault
	Waiting  []Wait // who could not go on at the end, by age
	Cycle    []Wait // each for what the next one changed last, and the last for what the first did; nil if there is none
}

// Task is one task.
type Task struct {
	Name    string
	Machine string // package simnode; "" outside
	Path    string // as sim.Task.Path gives it
	Parent  int    // a Task; -1 for the first
	Timer   bool   // the world has started it: what Parent wants done at an instant, or when a context ends
}

// Step is one step. A Var or task stands in a list once.
type Step struct {
	At                   time.Duration // virtual, since the start
	Task                 int
	Reads, Writes        []int    // Vars
	Waits                bool     // for a change of what it has read
	Rerun                bool     // its transaction was aborted once; see sim.Reruns
	Wakes, Starts, Joins []int    // Tasks
	Awaits               []int    // Tasks whose end it waits for
	Notes                []string // choices, fail points, crashes, what Note was told
}

// Message is what was sent to another node.
type Message struct {
	From, To string // nodes, as the net calls them; "" if it has no names
	Text     string
	Detail   string // Text with the contents, as reports show it; "" if Text is all that is known
	Sent     int    // a Step
	Got      int    // the Step that has read the last of it; -1 if none has
	Lost     string // why nobody will ever read it, if that is known
}

// Fault is something that was broken for a while.
type Fault struct {
	What     string
	Nodes    []string // machines, or nodes of the net, that it was about
	From, To int      // Steps; To is the first after it, or len(Run.Steps)
}

// Wait is a task that could not go on at the end of the run.
type Wait struct {
	Task int
	For  []string
}

// Lines are the steps as text, one a line.
func (r *Run) Lines() []string {
	lines := make([]string, len(r.Steps))
	for i := range r.Steps {
		s := &r.Steps[i]
		lines[i] = fmt.Sprintf("%d %v %s:%s", i+1, s.At, r.Tasks[s.Task].Name, r.Did(i))
	}
	return lines
}

// Did is what the step with that place did, as text: " reads x writes y".
func (r *Run) Did(step int) string {
	var b strings.Builder
	s := &r.Steps[step]
	vars := func(verb string, ids []int) {
		if len(ids) > 0 {
			b.WriteString(verb)
		}
		for _, v := range ids {
			b.WriteString(" " + r.Vars[v])
		}
	}
	tasks := func(verb string, ids []int) {
		for _, t := range ids {
			b.WriteString(verb + r.Tasks[t].Name)
		}
	}
	vars(" reads", s.Reads)
	vars(" writes", s.Writes)
	if s.Rerun {
		b.WriteString(" (body ran twice)")
	}
	if s.Waits {
		b.WriteString(" waits")
	}
	tasks(" waits for the end of ", s.Awaits)
	tasks(" wakes ", s.Wakes)
	tasks(" starts ", s.Starts)
	tasks(" joins ", s.Joins)
	for _, n := range s.Notes {
		b.WriteString(" " + n)
	}
	return b.String()
}
