// Package kvledgertest tests applications of package kvledger.
//
// A [Chain] executes transactions without a network. [Simulate] runs whole nodes in the simulator,
// under crashes, partitions and packet loss. Both execute every block more than once, and so notice
// an application that is not deterministic.
//
// # Concurrency
//
// A Chain belongs to the goroutine of its test.
//
// # Errors
//
// A Chain returns refusals and fails its test on any other error. Simulate's error names the protocol
// and the seed that repeat it.
//
// # Limits
//
// All state is in memory.
package kvledgertest
