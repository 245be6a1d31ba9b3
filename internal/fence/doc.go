// Package fence lets an external signer tell a validator's newest store from all its copies.
//
// The store and the signer share a random token. Before a signature, the node's [Prover] writes a [Step]
// to a new token into its store, and then the signer's [Keeper] records that token. A vote is in the store
// before it is signed, so a store with the signer's token holds every vote that was ever signed. Of two
// such stores, only the first to take a step can go on.
//
// A counter would not do, since a second copy counts too and can overtake the first. A lease would make a
// crashed node wait, and would let a stale copy in once it ends.
//
// # Concurrency
//
// A Prover and a Keeper are safe for concurrent use. A store must have only one Prover at a time.
//
// # Errors
//
// [ErrRefused] is final. After any other error, or a crash of either side, the last step is repeated.
//
// # Limits
//
// This guards against mistakes, not against a node that lies: a signer sees bytes, and no heights or rounds.
// A Keeper without a record trusts the first store. Only the first step after [MarkRestored] depends on clocks.
package fence
