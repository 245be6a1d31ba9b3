// Package payment takes a transaction of a kvledger chain into a final block, exactly once. It is the
// code behind package kvledger/client, the tx command's --payment-id and the dashboard's server.
// It does not import kvledger, whose modules a testnet with another ledger must not need.
//
// The caller names a payment. The name gets one nonce, which is in the [Journal] before any signature
// leaves. Only a final block ends that, and the outcome stays under the name.
//
// # Concurrency
//
// A [Payer] is safe for concurrent use. Processes that share a journal must set Order.LockKey, and take
// turns for each name. New payments of one key and one journal that wait together begin as a batch, which
// shares its reads, its write to the journal and its submission. Each then goes on by itself.
//
// # Errors
//
// After an error that does not wrap [ErrPending], the call has had no effect. A failed receipt is no error.
package payment
