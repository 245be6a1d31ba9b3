// Package disk is the stored form of one chain: its headers and bodies by number, where it ends, and snapshots of the ledger's state. It decides
// nothing: package chainsel does, and is its user. Use it alone to look into a store, or to spoil one in a test.
//
// # Keys
//
// Below [Prefix], numbers big endian in eight bytes:
//
//	h number          header
//	b number          body
//	v number hash     a [Staged] body: of a fork, or of the chain just after a switch
//	t                 [Ends]: where the chain begins and ends, and of which genesis it is
//	f                 the finalized block, with external finality
//	s number chunk    a part of the encoded state after that block; the chunk's number has four bytes
//	m number          [Snapshot]: the manifest of those parts, written after them
//
// What one move of the selection changes is one batch ([Chain.Move]), so that a crash leaves a whole chain. The same holds for the beginning of a chain that was not
// replayed ([Chain.Begin]): before that batch there is no chain, only parts without a manifest, which [Chain.Sweep] deletes.
//
// # Errors
//
// Whatever is read is checked: encodings, numbers, links, a body's hash, a state's hash. What must be there and is not, or is not what it must be, is a
// [CorruptError]; a store that cannot be read gives its own error. Nothing is repaired. [ErrSnapshot] is about one snapshot alone: an older one may do, and the
// blocks after it. [ErrGenesis] is about the store of another network.
//
// # Concurrency
//
// A Chain is a value; its methods are as safe as the store's.
//
// # Limits
//
// A state is written and read in parts of 256 KiB, and is never whole in memory. [Chain.Headers] and [Chain.After] hold all the headers that they are
// asked for.
package disk
