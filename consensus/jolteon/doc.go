// Package jolteon is Jolteon, the two-chain BFT protocol behind AptosBFT, as messages, rules and
// invariants for package host. It is safe while less than a third of the weight is Byzantine, and
// makes progress once message delays are bounded.
//
//	replica, err := jolteon.Protocol().New(config) // a host.Config
//
// # Concepts
//
// Each round's leader proposes a child of the highest certified block. Votes of more than two thirds
// of the weight are a quorum certificate (QC), and as many timeouts are a timeout certificate (TC).
// Either ends the round. A block commits, with its ancestors, when its child of the next round has a
// QC, or when it has a quorum of order votes. [Variant] selects where votes go.
//
// Blocks are built and validated on uncommitted ancestors, so the application must be a
// host.Speculator. A branch that loses is never applied. When the application changes the members,
// the host discards the descendants of that block and starts the rules again at round 1.
//
// Leaders take turns by weight. Leader reputation passes the turns of a member whose round has failed
// to the others, until the next reset. With n members there is one every 10n+1 rounds. In version 0 of
// the rules, each epoch is a reset too, and all these turns go to the next member.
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
// A replica keeps the proposals and timeouts from the previous round on, and the votes from the last
// applied block on. Memory is flat while blocks commit, and grows with each round that has votes
// and commits nothing. The proof of a block that commits as an ancestor has one header for each
// descendant up to the certified one.
//
// Certificates are lists of signatures. Leaders are predictable. Reputation counts failed rounds,
// not missing votes. It depends on the parent, so the host may relay a proposal that turns out not to
// be the leader's. Its body is not fetched.
//
// # Sources
//
// Each rule names its counterpart in the Agda specification, input-output-hk/formal-jolteon at
// e8254cf, src/Jolteon/Local/Step.lagda.md and State.lagda.md, or in Aptos's AIP-89 for order votes.
// The pools and the host's relay stand for RegisterVote, RegisterTimeout, RegisterTC and the message
// of InitTC. There are no phases, and so no NoOp rules. The rules differ in these points:
//
//   - A timeout ends voting in its own round, as in Aptos. The specification's recordTimeout also
//     forbids the next round, in which a quorum could then not vote.
//   - Certificates travel beside messages and not inside them. A replica locks on a QC even before it
//     knows the ancestors, and EnoughTimeouts enters the round that it joins.
//   - The specification has no idle rounds, pruning, restarts or reputation. This reputation is
//     derived from the parent's header, and is not Aptos's.
package jolteon
