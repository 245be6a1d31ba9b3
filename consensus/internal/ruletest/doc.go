// Package ruletest scripts scenarios for the rules of a protocol.
//
// # Concepts
//
// A [Conversation] is a script of package tabletest for one member of a log protocol.
// A [Bug] is a schedule of a whole model that needs certain guards. A [Solo]
// is one whole replica of a protocol with signed facts, while the test plays its peers.
// [Probes] check that a protocol's thresholds are over two thirds of the weight. [ReadStore] reads
// a store that an earlier release has written.
//
// # Concurrency
//
// A script runs on one task.
//
// # Errors
//
// A conversation returns its first unmet expectation, so that a test can also require one to fail.
//
// # Limits
//
// A conversation has five members, and member 0 is the one that runs.
package ruletest
