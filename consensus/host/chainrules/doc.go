// Package chainrules has the parts that protocols with a chain of certified blocks share: headers,
// ancestry, proofs, building, validating, learning and pruning. It assumes no fault threshold.
//
// # Concepts
//
// A [Config] names a protocol's votes and the weight that each certificate needs. Its Protocol
// method takes the table: the protocol's own voting rules, and whichever rules of this package fit.
// All of them work on a [State], whose cells and actions are exported, so that any rule can be
// replaced. [Extend] adds cells and pools. The example is the whole of Minimmit, a 5f+1 protocol.
//
// A protocol with a [Header] of its own can still use [Ancestry], [Proofs], [CheckPath],
// [CheckWeight] and [MaySign], as Jolteon and ICC do.
//
// [Invariant], [Listed] and [FaultyFacts] are this package's share of a host.Spec.
//
// # Concurrency
//
// Protocols and rules are immutable, and replicas may share them. A State belongs to its rules.
//
// # Errors
//
// A bad proof is consensus.ErrCertificate. An incomplete Config causes a panic that names the field. So
// does a weight of 0 or above the total, when the rules start.
//
// # Limits
//
// A State has one leader and one timer per view. A decision's proof has a header for each block up
// to the finalized one. Safety depends on the protocol's weights and voting rules: check them with
// package assure.
//
// After a restore of all members, the protocol's Recover hook nullifies the views of the blocks that
// were lost. An extended state has that hook only if it embeds *State. If the same votes notarize and
// finalize, a replica without a vote decides a block only once it has the proposal, or a peer's decision.
package chainrules
