package logcore

import "context"

// Fixed is implemented by a host.StateMachine that runs the Core itself, with a store layout and
// messages of its own. The host adds member IDs, sessions, status and events.
type Fixed interface {
	// RunFixed runs a claimed Core, whose members are numbered in the order of the configuration.
	RunFixed(ctx context.Context, c *Core) error
}
