// Package history records what clients have seen of a service, and has porcupine judge whether one copy of it, asked by one client after the other, could have
// answered so. It works in simulations and in production alike.
//
// # Concepts
//
// A [History] has every operation from its call to its answer, in the order of one clock that counts calls and answers. An operation without an answer may still come
// about at any time, or never: a model accepts a nil output for whatever state there is. An answer of nil reaches the model as [Nil].
//
// # Concurrency
//
// Any task may add to a History. [History.Do] lasts as long as the operation. [History.Check] computes without letting a simulation take a step: call it
// when the clients are done.
//
// # Errors
//
// [History.Check] gives [ErrNotLinearizable], or [ErrTooHard] if it gives up; an operation that says [ErrNothing] has had no effect and is left out.
//
// # Limits
//
// To judge a history is NP-complete: keep to some hundreds of operations on what one model holds, or give the model a partition by key. Operations without an answer
// cost most. A check gives up after 50 million steps of the model for one partition.
//
// # Testing
//
// Registers that lose acknowledged writes are found, in sim/scenario and consensus/raft.
//
// # Sources
//
// Herlihy and Wing, "Linearizability: A Correctness Condition for Concurrent Objects" (1990); porcupine follows Lowe, "Testing for linearizability" (2017).
package history
