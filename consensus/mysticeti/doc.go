// Package mysticeti is Mysticeti-C, the uncertified DAG protocol of Sui, as rules for package host. It
// is safe while less than a third of the weight is Byzantine, and makes progress once message delays
// are bounded.
//
//	replica, err := mysticeti.Protocol().New(config) // a host.Config whose App is a host.Merger
//
// # Concepts
//
// Every member signs one block per round: a batch, and links to a quorum of the round before. Each
// round has leaders. A block that links to a leader's is a vote, and one that links to a quorum of
// votes is a certificate. A quorum of certificates commits the leader, three message delays after its
// proposal, and a quorum of blocks that do not vote skips it. Any other leader is decided by its
// anchor, the first later leader that commits. One decision orders the history of a round's leaders.
//
// An equivocator counts once, and at most one of its blocks per round is ordered. A member that has two
// of them claims the one that it received first, and echoes the claims of all. It accepts any but its
// first only with a quorum of echoes. So every member can get each block that a correct one has linked
// to, however many the equivocators sign.
//
// A member that is behind proposes in each round that an undecided leader depends on.
//
// The application's Validate must give the same verdict on every member and at any time, and all
// members need the same Limits.BodyBytes. A batch may be dropped, and several may hold the same
// transaction. Config.Work must stay true until the member's transactions are applied.
// For a host.SlotMerger, a decision spans the rounds of one block, and a batch is kept for 24 rounds.
//
// # Concurrency
//
// A protocol is immutable, and any number of replicas may share it.
//
// # Errors
//
// The errors are those of package host. A proof without a quorum matches consensus.ErrCertificate.
//
// # Limits
//
// A batch that is 16 rounds behind the last commit is dropped. Without a quorum no round ends, and
// memory stays flat. It grows while rounds end and no leader commits, and so do the timeouts.
//
// Among n members, a replica admits two blocks of an equivocator in a round, and up to 4n more that have
// a quorum of echoes. Each member may have to sign 2n echoes for each equivocator and round.
// A block that its author has withheld from a replica, and any third block, arrives only with the host's
// periodic repair.
//
// # Sources
//
// Rules name their counterparts in MystenLabs/mysticeti at 3b78b12, mysticeti-core/src. The
// differences are listed in docs/protocols/dag.md.
package mysticeti
