// Package babe holds the header rules and the signer of BABE, Substrate's block production. Package
// node/babeengine runs them in a node.
//
// # Concepts
//
// In each slot every validator evaluates a VRF. An output below a threshold that depends on its stake
// entitles it to a primary block. One validator, known in advance, may otherwise make a secondary
// block, so that no slot need stay empty. The best chain has the most primary blocks, and then the
// most blocks.
//
// The VRF outputs of one epoch's primary blocks make the randomness of the epoch after the next. In
// version 1 of the rules, those of its first two thirds also change that of the next, whose stake is settled
// by then. Every header carries its version and
// the running values, so its parent and the stake suffice to check it.
//
// # Concurrency
//
// [Rules] is safe for concurrent use. A [Signer] belongs to one task.
//
// # Errors
//
// An invalid header is [ErrProof], [ErrLink] or [ErrNotAuthor].
//
// # Limits
//
// A validator has one Ed25519 key, for signatures and the VRF of RFC 9381. Keys do not evolve, so
// without a finality gadget old keys can rewrite history for a new node.
//
// # Sources
//
// The chapter on block production in w3f/polkadot-spec. Headers are not compatible with it.
package babe
