// Package execution runs a node's ledger. It has no task, clock, store or network.
//
// An [Executor] applies a block only if its state root is right and the next validator set is valid.
// [Pending] holds only blocks that have passed those checks, so each is executed once. A [Builder]
// finds a block that the executor accepts, and names the transactions that no block can hold.
//
// # Concurrency
//
// Executor and Pending are safe for concurrent use. One task uses a Builder.
//
// # Errors
//
// An error that wraps ledger.ErrLocal is a failure of this node, and one that wraps ledger.ErrHalt
// is no verdict either. Any other makes the block invalid.
//
// # Limits
//
// Pending holds [PendingMax] states. A build tries each transaction alone, and then 64 blocks at most.
// If Body omits transactions, it is offered the rest of the pool, a block's worth at a time.
package execution
