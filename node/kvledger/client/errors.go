package client

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/node/kvledger"
)

var (
	// ErrPending says that a payment may have run, or may still run. Repeat the call to go on with it.
	ErrPending = errors.New("client: the payment's outcome is not known yet")
	// ErrRefused says that a transaction is in no block, and never will be.
	ErrRefused = errors.New("client: the transaction is refused")
	// ErrDuplicate comes with ErrPending if the node had the very same transaction before. Either a proxy
	// has repeated the request, or another wallet with this key has made an equal payment, which runs once.
	ErrDuplicate = errors.New("client: somebody else has sent the same transaction")
	// ErrGap says that the node lacks a block that is needed. Ask one that keeps more blocks.
	ErrGap = errors.New("client: blocks are missing")
)

// FailedError says that the execution of a transaction has failed.
type FailedError struct{ Receipt kvledger.Receipt }

// Error gives the receipt's failure and reason.
func (e *FailedError) Error() string {
	return fmt.Sprintf("client: the transaction has failed (%s): %s", e.Receipt.Failure, e.Receipt.Reason)
}

func failureOf(r kvledger.Receipt) error {
	if r.Failure == "" {
		return nil
	}
	return &FailedError{r}
}
