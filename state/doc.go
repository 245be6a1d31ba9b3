// Package state is an authenticated key-value state for ledgers: immutable in use, stored on disk
// in versions, and provable against a 32-byte root.
//
// # Concepts
//
// A [Tree] is the state at one moment. [Tree.Update] returns a new tree and writes nothing, so a
// ledger can apply competing blocks to one parent and forget the losers. [DB.Commit] stores a tree
// as the newest [Version] and frees the memory of its changes; the tree and its descendants stay
// usable. Versions are retained for [DB.At] and [DB.Rollback] until [DB.Prune] or Config.Keep deletes
// them, so disk use follows the size of the state and not the length of the chain. [States] lets a
// node do the committing and pruning.
//
// [Tree.Prove] proves a key's value or its absence, and [Verify] checks the proof. [Tree.Export]
// cuts a tree into chunks, and an [Importer] verifies each against the root before it stores it.
//
// # Root and proofs
//
// The root depends on the content alone. It is that of a binary sparse Merkle tree over sha256(key):
//
//	no entry      32 zero bytes
//	one entry     sha256(0x00 | sha256(key) | sha256(value))
//	more entries  sha256(0x01 | left | right)
//
// Proofs are ICS-23 CommitmentProof messages for SmtSpec, verified by github.com/cosmos/ics23/go.
//
// # Concurrency
//
// Trees and a DB are safe for concurrent use. Writes take turns and do not block reads. The package
// starts no task.
//
// Use one DB per store and prefix. [Open] fails while a chain keeps its states in another DB on the same keys.
// Without a chain, a second Open counts as a restart: once either DB has written, the other one's writes fail.
//
// # Errors
//
// A [*StorageError] is a failure of this machine, and says nothing about a block, transaction or
// peer. Every page read from disk is checked against its hash, so damage gives such an error and
// never a wrong value or a false absence. [ErrProof], [ErrChunk], [ErrLimit] and [ErrVersion]
// reject the input and change nothing.
//
// # Stored form
//
// Below Config.Prefix, "v" and a sequence number name a version; "p", a position and a hash name a
// page. A page is up to 16 entries, or the hashes of the 16 subtrees four levels down. A page with
// several entries is written with at most 8 KiB of keys and values, so a larger entry has a page of its
// own. A crash leaves whole versions only: Open removes the remains of an interrupted write.
// docs/formats.md describes the records, and the larger pages of earlier releases.
//
// # Limits
//
// Keys have 1 to [KeyBytesMax] bytes and values 1 to [ValueBytesMax]. Iteration is in the order of
// the keys' hashes; there are no range queries. Memory use is Config.CacheBytes plus the pages that
// uncommitted trees have changed. A tree is readable while the version it derives from is retained.
package state
