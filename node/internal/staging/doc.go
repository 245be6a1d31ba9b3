// Package staging keeps a snapshot in a node's store while it is downloaded, so that state sync
// survives broken connections and restarts, and changes the chain only once all of it is there.
//
// # Concurrency
//
// Any number of tasks may call [Area.PutPart]. The other methods belong to one task.
//
// # Errors
//
// Every error is the store's or the context's, and wraps ledger.ErrLocal.
//
// # Limits
//
// An area holds one snapshot and verifies nothing. A power loss may take the newest parts.
package staging
