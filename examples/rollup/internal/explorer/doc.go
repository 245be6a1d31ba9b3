// Package explorer indexes the payments of each account, and serves statements by a protocol of its own
// and at GET /app/explorer/statement/ADDRESS. It suits any kvledger chain whose tokens are those of
// package bank.
//
// # Concurrency
//
// One task writes the index. Any number of statements read it at the same time.
//
// # Limits
//
// The index has only final blocks, and grows with their payments. It begins at the node's oldest block,
// and again after a state sync. A statement lists ten payments.
package explorer
