// Package pbft holds the rules that Mod-SMaRt and SmartBFT both inherit from PBFT: three phases for
// one height at a time, and a leader change that keeps what may have been decided. A protocol adds
// its [Names], its [Policy] and any further rules.
//
// # Concepts
//
// Each height counts its rounds from 0. The leader proposes a [Value], members prepare it, commit it
// on a quorum of prepares, and decide it on a quorum of commits. The value names its leader, so the
// leadership passes from height to height with the decision, also through restarts, snapshots and epochs.
// PBFT's view, which lasts for many heights, would not do: the host forgets a height's messages, and a
// snapshot brings only the last decision.
//
// A member complains if its round or a request times out, and joins a third of the weight that does.
// A quorum of complaints starts the next round, in which each member sends a [Report]. The policy
// tells from those which value the new leader may propose.
//
// # Concurrency
//
// A [Protocol] is immutable. A [State] belongs to the rules of one replica.
//
// # Errors
//
// A proof without a quorum matches consensus.ErrCertificate. Admission errors are violations.
//
// # Limits
//
// The messages of a height are kept until it is applied. No message grows with the number of rounds.
package pbft
