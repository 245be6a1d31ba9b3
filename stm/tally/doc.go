// Package tally has a counter that many transactions increase at once without conflict. Use it for a number that is
// changed much more often than it is read: a stm.Var[int64] is smaller and much faster to read, and a number that no
// transaction reads together with others belongs in an atomic.
//
// # Concepts
//
// A [Counter] is the sum of 64 parts, each a Var. [Counter.Add] changes the one part that belongs to its transaction's
// lane; lanes differ between transactions that run at once, except by chance. [Counter.Value] reads all parts, in the
// transaction: it is exact, one moment's value together with whatever else the transaction reads, and can be waited for.
//
//	tx.Check(c.Value(tx) >= quorum)
//
// # Concurrency
//
// Everything may be called from any transaction. Two transactions that only add conflict if they share a part, by one
// chance in 64. One that reads Value and writes something conflicts with every one that adds: so Value does not belong
// where adding is hot. What only reads Value makes nobody run again.
//
// # Costs
//
// Add costs about as much as an update of a Var, and allocates nothing. A Counter takes 7 KiB. Measurements are in
// docs/performance.md.
//
// # Limits
//
// The sum wraps at 64 bits. A counter that may not go below zero has to read its Value before it takes, and then its
// takers conflict: that is what a Var is for.
//
// # Testing
//
// In a simulation all transactions are in one lane, so that a run depends on nothing but its seed.
//
// # Sources
//
// Striped64 (Doug Lea, java.util.concurrent), for the idea.
package tally
