// Package dagtest has what the tests of the DAG protocols share: a notation for DAGs, a replica that
// a test steps message by message, a cluster with Byzantine members, and checks that every such
// protocol must pass.
//
// # Concurrency
//
// Each value belongs to its test's goroutine.
//
// # Errors
//
// Failures go to the testing.T.
//
// # Limits
//
// Members have equal weights, except in [Thresholds], and the notation has at most ten of them.
package dagtest
