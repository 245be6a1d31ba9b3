package payment

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
)

// Package kvledger/client exports and explains these.
var (
	ErrPending   = errors.New("client: the payment's outcome is not known yet")
	ErrRefused   = errors.New("client: the transaction is refused")
	ErrDuplicate = errors.New("client: somebody else has sent the same transaction")
	ErrGap       = errors.New("client: blocks are missing")
)

// ErrExpired says that a final block has passed the payment's expiry.
var ErrExpired = errors.New("client: the payment has expired")

// WrongVersion begins the text of kvledger.ErrVersion.
const WrongVersion = "kvledger: wrong application version"

// NameError comes with ErrPending if a name belongs to another payment.
type NameError struct {
	Name string
	IDs  []chain.Hash // of that payment's transactions
}

// Error gives the name and the transactions.
func (e *NameError) Error() string {
	return fmt.Sprintf("the journal has payment %.80q with another key, transaction or genesis; only a call with those can tell what became of %v", e.Name, e.IDs)
}

// permanent marks an error that another attempt would meet too.
type permanent struct{ error }

// Unwrap returns the marked error.
func (p permanent) Unwrap() error { return p.error }

// errWaiting says that nothing is wrong, but the chain has not come far enough.
var errWaiting = errors.New("waiting for a final block")

// isFailure reports whether an error counts towards the limit of [Retry].
func isFailure(err error) bool {
	return err != nil && !errors.Is(err, errWaiting) && !errors.As(err, new(permanent))
}

// HasStatus reports whether err is a node's answer with an HTTP status.
func HasStatus(err error, status int) bool {
	answer, ok := errors.AsType[*api.StatusError](err)
	return ok && answer.Status == status
}
