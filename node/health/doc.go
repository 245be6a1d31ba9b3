// Package health describes what is wrong with a node, and what to do about it.
//
// A node keeps its current conditions in a [Monitor]. Derive logs, readiness probes and metrics from
// that monitor, so that they agree. A program may add conditions of its own kinds.
//
// A [Participation] is what one node has seen of every validator.
//
// # Concurrency
//
// A Monitor is safe for concurrent use. Each kind should have one writer.
//
// # Errors
//
// [Monitor.Ready] returns a [Condition] as its error.
//
// # Limits
//
// A monitor holds one condition per kind, in memory. A restarted node diagnoses itself again.
package health
