package state

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain/ledger"
)

// Errors that reject an input. They are wrapped with the details.
var (
	ErrProof   = errors.New("state: invalid proof")
	ErrChunk   = errors.New("state: invalid snapshot chunk")
	ErrLimit   = errors.New("state: size limit")
	ErrVersion = errors.New("state: wrong version")
)

// Causes of a [StorageError], besides the store's own errors.
var (
	ErrPruned  = errors.New("page is pruned or lost")
	ErrCorrupt = errors.New("corrupt record")
)

// StorageError reports that this machine could not read or write the state.
type StorageError struct {
	Op  string
	Err error
}

// Error names the operation and the cause.
func (e *StorageError) Error() string { return "state: " + e.Op + ": " + e.Err.Error() }

// Unwrap returns the cause and ledger.ErrLocal, which tells a node and its mempool that the error is
// no verdict on the block or transaction at hand. Of a cancellation it returns only the cause, so that
// a scope that is shut down during a write reports no failure.
func (e *StorageError) Unwrap() []error {
	if errors.Is(e.Err, context.Canceled) {
		return []error{e.Err}
	}
	return []error{ledger.ErrLocal, e.Err}
}

// Is matches ledger.ErrLocal, also after a cancellation.
func (e *StorageError) Is(target error) bool { return target == ledger.ErrLocal }
