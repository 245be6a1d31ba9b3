// Package bullshark is partially synchronous Bullshark on Narwhal's certified DAG, as rules for package
// host. It is safe while less than a third of the weight is Byzantine, and makes progress once message
// delays are bounded.
//
//	replica, err := bullshark.Protocol().New(config) // a host.Config whose App is a host.Merger
//
// # Concepts
//
// Every member signs one header per round: the digest of a batch, and links to a quorum of the round
// before. Members store the batch and vote to its author, who broadcasts a quorum of votes as the
// certificate. A certified header is the only one of its author and round, and its batch can be
// fetched. A replica therefore orders it without waiting for the batch.
//
// Each even round has a leader, whose header is the anchor. It commits when certified headers of a
// third of the weight link to it, six message delays after its proposal. An earlier anchor commits if
// the next committed one has a path to it. One decision orders the history of one anchor.
//
// The application's Validate must not depend on its state. A batch may be dropped, and several may
// hold the same transaction. Config.Work must stay true until the member's transactions are applied.
// For a host.SlotMerger, a decision spans the rounds of one block, and a batch is kept for 16 rounds.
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
// A batch that is 8 rounds behind the last commit is dropped. Without a quorum no round ends, and
// memory stays flat. It grows while rounds end and no anchor commits, and so do the timeouts.
// Certificates are lists of signatures, so each of n members verifies about 2n²/3 per round.
//
// A replica admits two headers of an equivocator in a round, and a third only if it is certified. That
// one arrives with the host's periodic repair.
//
// # Sources
//
// Rules name their counterparts in MystenLabs/narwhal, consensus/src/bullshark.rs and primary/src.
// The differences are listed in docs/protocols/dag.md.
package bullshark
