package wallet

import (
	"fmt"

	"github.com/synodkit/synod/internal/testnet/payment"
)

// These errors are the same values as those of package client.
var (
	// ErrPending says that a payment may have run, or may still run. Repeat the call to go on with it.
	ErrPending = payment.ErrPending
	// ErrRefused says that a transaction is in no block, and never will be. That includes one that has
	// expired, and one whose dry run has failed.
	ErrRefused = payment.ErrRefused
	// ErrGap comes with ErrPending if the node has pruned the blocks that would show the outcome. Repeat
	// the call at a node that keeps those blocks.
	ErrGap = payment.ErrGap
)

// FailedError says that the execution of a transaction has failed. The fields are those of its receipt.
type FailedError struct{ Failure, Reason string }

// Error gives the failure and its reason.
func (e *FailedError) Error() string {
	return fmt.Sprintf("wallet: the transaction has failed (%s): %s", e.Failure, e.Reason)
}
