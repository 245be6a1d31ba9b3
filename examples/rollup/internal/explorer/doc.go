// Package explorer indexes the payments of each account, and serves statements by a protocol of its own
// and at GET /app/explorer/statement/ADDRESS. It suits any kvledger chain whose tokens are those of
// package bank.
//
// # Compared with the node's history
//
// A node with --history lists transactions by itself. A statement also has the balance after the same
// block, and keeps its payments when the node prunes their blocks.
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
