// Package wallet sends transactions to a kvledger chain, for a program that only pays. It imports keys,
// encodings and HTTP, but neither the chain's application nor a node. The program declares each [Action]
// that it sends.
//
// Package client makes payments in the same way, and takes the actions from the application. It also
// reads tables, receipts and blocks. docs/guides/write-a-client.md shows both packages.
//
// # Concurrency
//
// A Wallet is safe for concurrent use, also with one key. Use one Wallet for each key and each journal.
//
// # Errors
//
// An error that wraps [ErrPending] leaves the payment's outcome open. A [*FailedError] says that the payment is
// in a final block, and has only paid its fee. After any other error the call has had no effect.
//
// # Limits
//
// The wallet trusts its node. A journal keeps every payment.
package wallet
