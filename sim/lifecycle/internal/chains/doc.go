// Package chains is the life-cycle campaign for chains. It runs whole nodes, wired as the testnet's
// command wires them, with any ledger and consensus protocol.
//
// # Concepts
//
// A run has four kinds of task. The episodes inject events, and then ask the oracles that need a
// healthy network (episode.go, judge.go). Each machine has an operator, which restarts its node and
// follows the remedies (operator.go). Each key has a client (clients.go). An observer records the final
// chain, and asks the oracles that hold at all times (history.go, watch.go).
//
// Short faults may hit any number of nodes, so progress is not required while they last. A fault that
// lasts marks its member as away, and is injected only if the others keep a quorum under every weight
// that may be in force (stake.go).
//
// A run may also have misbehaving peers (guests.go, script.go, compare.go) or lying validators (liar*.go).
// Those are subjects of their own (modes.go).
//
// # Concurrency
//
// The simulator runs one task at a time, so the tasks share plain memory. Every call that takes a
// context lets other tasks run. An event or an operator therefore marks a member as busy while it
// works on it, and a task that has read member.node must expect that node to crash meanwhile.
//
// # Errors
//
// The first task that ends gives the verdict, which is a trial.Violation if an oracle has objected.
//
// # Limits
//
// Except behind sentries, no path has more than two hops. The depth, the retention and the snapshot
// interval are tens of blocks, so that a run of some hundred blocks crosses them several times.
package chains
