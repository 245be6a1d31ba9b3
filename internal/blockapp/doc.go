// Package blockapp holds the parts of node/hosted that need no node: the payloads, the signatures, the
// timeouts, and the choice of the transactions that a leader must not leave out.
//
// A payload is the block whose number is its height. Under a protocol with Traits.Merges it is a [Batch].
// Payloads and signatures are stored and sent, so their encodings must never change.
//
// # Concurrency
//
// A [TimedTransactions] belongs to one task. Any task may call the functions.
//
// # Limits
//
// See [BlockBytesMax] and [BatchTxsMax].
package blockapp
