// Package ledger defines the optional interfaces by which a ledger takes part in consensus. A node
// looks for them on its Config.Ledger; a ledger without them has the genesis keys as validators.
//
// # Concepts
//
//   - [Rooted]: blocks commit to the state. Nodes compare roots, and light clients trust them.
//   - [Staked]: the state names the validators and their weights, by epoch.
//   - [Slashing]: proof of equivocation enters the chain as a transaction.
//   - [Halting]: the state says that the next block needs another release.
//   - [States]: the state lives on disk. This one is a field of the node's Config.
//
// # Concurrency
//
// Several tasks call these methods at once.
//
// # Errors
//
// An error of Apply makes the block invalid, unless it wraps [ErrLocal] or [ErrHalt].
// A *[RootError] names two roots that differ.
// [ErrValidators] and [ErrEvidence] reject an epoch and a proof.
//
// # Limits
//
// An epoch has at most [ValidatorsMax] validators, whose weights add up to at most [WeightMax].
package ledger
