// Package txindex finds the block of a transaction on the selected chain, across restarts.
//
// The index covers one run of consecutive blocks. Its task first makes that run end at the tip, then
// deletes the entries of pruned blocks, and then extends the run backwards over blocks that were
// stored without an index. Each step is one atomic batch, and none needs an fsync: a step that a
// crash loses is repeated. Every hit is checked against the chain's header, so a stale entry is
// never an answer.
//
// # Concurrency
//
// One task calls [Index.Run]. The other methods are safe for concurrent use.
//
// # Errors
//
// Run ends if the store fails, or a new block cannot be read. An unreadable old block only ends the
// backward extension until the next start, which [Index.From] shows.
//
// # Limits
//
// The task holds one block in memory. docs/transactions.md gives the size on disk.
//
// # Stored form
//
// Numbers have eight bytes, big endian. An ID is the first 20 bytes of a transaction's hash.
//
//	node/tx/s           the run: number and hash of the block before it, and of its last block
//	node/tx/b NUMBER    the hash of the block's parent, and the IDs of its transactions
//	node/tx/i ID        the block's number, and the first eight bytes of its hash
package txindex
