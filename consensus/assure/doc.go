// Package assure verifies any protocol of package host. It model-checks the rules, tests that each guard
// and each durable cell is needed, and simulates real replicas under faults.
//
// # Concepts
//
// A protocol declares a host.Spec. [Of] turns that into a [Suite], and [Suite.Check] runs all of it.
//
// A model runs the rules of several members beside a model of the host, which builds and validates
// bodies, or sends a log its requests and snapshots. Every state must satisfy agreement, validity and
// the protocol's invariant; a log must also have one leader per term and linearizable reads. Small
// models are searched and large ones are walked. Then each named conjunct is deleted in turn, and each
// durable cell is lost in a crash. The check fails if a model never reaches its goal. Unless
// Spec.Listed has a reason, it also fails if a rule never fires, or if a deletion or loss changes the
// behaviour and nothing objects.
//
// [Suite.Networks] runs replicas with their sessions in package sim, under crashes, partitions, pauses,
// disk faults, narrow links, clock skew, membership changes and, for a Byzantine protocol, twins.
// It also forges proofs, varies weights, and lets an adversary choose the fate of each message.
// [Suite.Latencies] counts message delays, and [Cluster.CheckMemory] looks for growth in long runs.
//
// For a protocol's own tests, [Explore] checks one model with or without a guard, a [Script] replays a
// known scenario in a model, and a [Cluster] runs replicas whose faults the test chooses.
//
// # Concurrency
//
// Checks run on the caller's goroutine, and stop soon after ctx ends. They share nothing, so several
// may run at once, except a memory check. A Script belongs to one goroutine, and a Network to one
// simulation.
//
// # Errors
//
// A failed model check is explore.ErrNotAssured. A counterexample is an *explore.Violation, which
// unwraps to the property, such as [ErrDisagreement]. A simulation's error lists its faults, and the
// same seed repeats it. [ErrSpec] says that the specification itself is at fault.
//
// # Limits
//
// A pass is evidence within the bounds, not a proof. Models cover one epoch, with at most 16
// members and 16 heights. They have no signatures, proofs, admission or durations, and
// Epoch.Applied stays 0 across a crash; the simulations cover these. Any disagreement fails a run, so
// a protocol with probabilistic safety needs parameters that make one negligible. Its
// Spec.Rates measure how often it fails with others.
package assure
