// Package light verifies blocks of a chain without forks from their certificates, with no ledger
// state and no trust in the node that serves them.
//
// # Concepts
//
// A [Certificate] is a block with the proof that it was decided. A transition is the certificate of
// a block that changes the validator set: its header commits to the new set. A [Client] starts from
// the genesis or from a saved [Trust], verifies each transition, and then the block asked for. The
// state root in that block (ledger.Commitments) verifies the ledger's own proofs.
//
// With a Byzantine protocol, the client is as safe as the protocol while every set that it trusts
// keeps its fault bound. Validators that have withdrawn their stake have nothing to lose, so a
// client trusts a set only for Config.TrustPeriod. With a crash-tolerant log, a certificate is one
// member's signature, and all members are trusted. With a DAG, it is the signatures of over a third
// of the weight. A source can always withhold recent blocks: check the slot of the result.
//
// Blocks that a restore of the whole chain has lost keep their certificates. Set Trust.Pin to refuse them.
//
// # Concurrency
//
// A Client belongs to one task. A [Verifier] is safe for concurrent use.
//
// # Errors
//
// [ErrForged], [ErrAbandoned], [ErrNotFound] and [ErrExpired]. A refused certificate changes nothing.
//
// # Limits
//
// Votes sign whole blocks, so a certificate includes the body, and has at most
// [CertificateBytesMax] bytes. A client downloads one for each transition and keeps each set.
// From a [PagedSource], such as that of package lighthttp, it gets many in one request. On the way back to
// a block that no trusted set has signed, it asks a [ConcurrentSource] for up to 16 certificates at a time.
package light
