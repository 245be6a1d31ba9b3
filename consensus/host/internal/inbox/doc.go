// Package inbox holds the unchecked input of peers. Transports put it into a [Queue]. The host moves it
// to its [Backlog], where it is either ready or waits in an [Early] buffer for a later position.
//
// # Invariants
//
// [Backlog.Check] verifies that each peer is charged for exactly its early input, and that neither
// the bytes of a peer nor the number of peers exceed their limits.
//
// # Concurrency
//
// A Queue is safe for concurrent use. A Backlog belongs to one task.
//
// # Errors
//
// A full Queue returns stm.ErrRetry. An error of Check is a bug in the host.
//
// # Limits
//
// A peer may have 256 inputs in a Queue. Early input beyond its budget is dropped.
package inbox
