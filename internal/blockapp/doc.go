// Package blockapp makes a chain of blocks the application of the consensus host. It holds what
// the BFT engines of node/hosted share: the payloads, the rules of time, the signatures, and the
// choice of the transactions that a leader must not leave out.
//
// A payload is the block whose number is its height. Under a protocol with Traits.Merges it is a [Batch].
// Payloads and signatures are stored and sent, so their encodings must never change.
//
// # Concurrency
//
// An [App] belongs to the host's application task, except for Payload, AppliedHeight, NextBlockAt and RunMax.
// Any task may use a [Clock].
//
// # Errors
//
// A failure of the ledger on this node wraps host.ErrLocal. A proposal from the future or a stale one
// gets a *host.Later.
//
// # Limits
//
// See [BlockBytesMax] and [BatchTxsMax].
package blockapp
