// Package history indexes the transactions and events of a node's final blocks, and serves them at
// GET /history, as pages and as a stream. docs/history.md describes the route, and docs/formats.md
// the stored keys.
//
// The index is in the node's store, so a backup holds an index that fits its chain. It covers one run
// of final blocks, which begins after the node's oldest block. No block reads it, and the node can
// always build it again, so no write waits for the disk.
//
// An index of release v0.10.0 lacks some keys. Run adds them in the background, while requests are served.
//
// A cursor names a block of the chain and a place in that block. The node keeps nothing for a client,
// and so a client can go on at any node that has the block.
//
// # Concurrency
//
// One task calls [Index.Run]. Any number of requests read at the same time, and Run waits for none.
//
// # Errors
//
// A failure of the index is logged, and Run tries again. Until then requests get status 503.
//
// # Limits
//
// Run holds one block in memory, and a request one page. The requests of one [Route] take turns, and
// together use at most a quarter of one processor.
package history
