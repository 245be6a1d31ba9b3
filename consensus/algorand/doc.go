// Package algorand is Algorand's agreement protocol as messages, rules and invariants for package
// host. It implements the protocol, not Algorand's wire format.
//
//	config.Keys = keyring.New(key, nil)
//	replica, err := algorand.Protocol().New(config) // a host.Config
//
// # Concepts
//
// A round decides one height, in one or more periods. Members propose, soft-vote for the proposal
// with the lowest priority hash, and cert-vote for a valid block that has a soft bundle, that is, a
// quorum of soft votes. A cert bundle decides. If none comes in time, a bundle of next votes starts
// another period, and says whether that is bound to a value.
//
// Each step has its own committee. Each unit of weight wins a seat with the same probability, and a
// member learns its seats from its verifiable random function (VRF) of the round's seed. Agreement
// then holds with overwhelming probability while less than a fifth of the weight is Byzantine.
//
// If the total weight is no more than the largest committee in [Params], all of it votes. From version 1
// of the rules on, that is also so for up to 1,500 members with the standard committees. The
// VRF then chooses only proposers and seeds. A bundle is then more than two thirds of the weight, and
// agreement is certain while less than a third is Byzantine.
//
// # Concurrency
//
// A protocol is immutable, and any number of replicas may share it.
//
// # Errors
//
// The errors are those of package host. A false credential, priority or seed is a violation. A proof
// without a cert bundle matches consensus.ErrCertificate.
//
// # Limits
//
// A replica keeps the votes of all periods of the current round. Only a bundle starts a period, so
// neither a partition nor Byzantine members can make them grow without bound. Keys have no forward
// security, so members must not be corrupted after they have voted. The application's verdict on a
// block must in the end be the same on all correct members.
//
// # Sources
//
// Each rule names its page in algorandfoundation/specs at 71e1525, src/abft. These points differ:
//
//   - Bundles are not messages. The host repairs lost votes, which stands for resynchronization, and
//     a replica that is behind passes through each period. So there is no garbage collection within a
//     round, and no filter on the steps of relayed votes.
//   - Votes of later rounds, and beyond the next period, wait unverified in a bounded buffer for each
//     peer. The host fetches only the blocks of the frozen and the staged value.
//   - Timeouts follow host.Epoch.Timeout and ProposalDelay. A round can be idle. Since members' timeouts may
//     differ, filtering ends once a third of the weight has soft-voted alike, and at once in an odd
//     period with a pinned value.
//   - An equivocating proposer is ignored. A soft bundle that starts a period pins its value.
//   - Only the proposers of period 0 have a balance lookback. The seeds of committees, and in version 0
//     of proposers, start afresh with each change of members, and depend on the keys and weights of
//     all members. The VRF is that of RFC 9381.
package algorand
