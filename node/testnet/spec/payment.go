package spec

import "errors"

// The errors of [Provided.Send] that a program may treat in their own way. After any other error, repeat the
// call with the same name: the payment may still be made.
var (
	// ErrOtherPayment says that the name belongs to a payment with another action or other arguments.
	ErrOtherPayment = errors.New("the name belongs to a payment with another action or other arguments")

	// ErrNonceTaken says that a final block has given the payment's nonce to another transaction. The payment
	// can never run, so it is safe to make it under another name.
	ErrNonceTaken = errors.New("another transaction has taken the payment's nonce, so the payment will never run")

	// ErrPaymentInDoubt says that the ledger refuses the payment's transaction and the node's pool has given it up,
	// or that the node lacks the block that has used its nonce. Read the chain before you pay under another name.
	// From then on, only a repeat of its own name submits the transaction again, and that may run beside a replacement.
	ErrPaymentInDoubt = errors.New("the payment cannot be signed again, so read the chain before you pay under another name")

	// ErrRecordsLost says that the node's store was lost or restored, or its chain relaunched, and that the
	// account has made transactions of which the store knows nothing. The name may be that of one of them.
	ErrRecordsLost = errors.New("this store lacks the names of some of the account's payments")
)
