// Package client is for the wallets and indexers of a kvledger chain. It sends transactions, reads
// tables, calls views and follows final blocks through one node's HTTP interface.
// docs/guides/write-a-client.md
// shows its use.
//
// A payment, which here means any transaction that a caller asks for, keeps its nonce until a final block
// shows that it can no longer run. No retry can therefore pay twice. [Send] remembers that nonce in
// memory, and [SendOnce] in a store.
//
// # Concurrency
//
// A Client is safe for concurrent use, also with one key. Use one Client for each key and each journal.
//
// # Errors
//
// An error of a payment that wraps [ErrPending] leaves its outcome open. A [*FailedError] says that it is
// in a final block, and has only paid its fee. After any other error the call has had no effect.
//
// # Limits
//
// The client trusts its node. Package light verifies answers instead.
// A Client has at most 4,096 calls of Send whose outcome is open. A journal keeps every payment.
package client
