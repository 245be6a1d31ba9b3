package ruletap

import "context"

// Observer is told what running tables do.
type Observer interface {
	// Watching is called before each turn. While it returns false, the table records nothing.
	Watching() bool
	// Fired reports a rule after its turn has committed.
	Fired(ctx context.Context, f Firing)
	// Running reports a table that has begun to run. The table calls stopped when it ends.
	Running(t Table) (stopped func())
}

// Table is a running table.
type Table interface {
	// Waits returns what blocks each rule about state, in table order. It waits for the next turn.
	Waits(ctx context.Context) ([]Wait, error)
}

// Firing is a rule that has fired.
type Firing struct {
	Rule  string
	Held  []string // the named conditions of its guard
	Timer string   // a timer that the guard found expired, if any
}

// Wait is a rule whose guard is false. Of several bindings it describes the one that got furthest.
type Wait struct {
	Rule      string
	Held      []string // the conditions before Condition
	Condition string   // the first that is false; empty if the rule has no binding
	Votes     bool     // Condition, or else the search for bindings, counts the votes in a pool
	Timer     bool     // Condition reads a timer
}

type key struct{}

// With returns a context whose tables report to o.
func With(ctx context.Context, o Observer) context.Context { return context.WithValue(ctx, key{}, o) }

// From returns the observer of a context, or nil.
func From(ctx context.Context) Observer {
	o, _ := ctx.Value(key{}).(Observer)
	return o
}
