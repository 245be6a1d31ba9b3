// Package gasper is Gasper, the consensus protocol of Ethereum's beacon chain, as messages, rules and
// invariants for package host. LMD-GHOST selects a head in every slot, also without a quorum, and
// Casper FFG finalizes blocks two to three epochs later. Finality is safe while less than a third of
// the balance is Byzantine. Progress needs clocks and message delays well within a slot.
//
//	replica, err := gasper.Protocol().New(config) // a host.Config with Slots
//
// # Concepts
//
// Here an epoch is [Config.SlotsPerEpoch] slots, and not a host.Epoch. Each slot has a proposer, drawn
// by weight, and a committee; each member is in one committee per epoch. An attestation names a head,
// for the fork choice, and a source and a target checkpoint, for finality. Blocks include attestations
// with their signatures, and those of more than two thirds of the balance justify their target.
//
// A block that arrives in the first third of its slot weighs 40% of a committee more during that slot.
// A double vote or a surround vote takes its author's weight out of the fork choice, and goes to the
// application as evidence. Each member stores the highest slot, source and target that it has signed
// before a signature leaves, and so commits neither offence, whatever its clock does.
//
// When a majority attests and nothing is finalized, the balances of the others leak until that
// majority holds two thirds. This trades safety for progress: until the balances have recovered, less
// than a third of the original weight can be a third of the balance. [Config] gives the pace of the leak.
//
// Members sign the checkpoint that they see finalized. The signatures of a majority of the weight
// are the certificate with which the host applies blocks and proves them to others.
//
// The application must be a host.Speculator. As a host.HeadFollower it also sees the head.
//
// # Changes of members
//
// If the application is a host.EpochEnder, members go on making payloads after a block that changes them,
// but certify none of those. The first block of their successors adopts the payloads and the leak's
// penalties. Without that extension, or under version 0 of the rules, a change discards both.
//
// # Concurrency
//
// A protocol is immutable, and any number of replicas may share it.
//
// # Errors
//
// The errors are those of package host. A proof without a majority matches consensus.ErrCertificate.
//
// # Limits
//
// A replica keeps the blocks and votes after the last applied block, and no vote for more than eight
// epochs: it detects no offence further back. A chain is full once it has 1,024 payloads that are not
// applied, or 1 MiB for each slot of twelve epochs; no payload counts for more than 1 MiB. The number is less
// with over 590 members or under four slots per epoch. Empty blocks then carry the attestations, as they do
// when the application puts a payload off. After twelve epochs' worth of those in a row, or under version 0
// of any blocks, a chain takes only blocks that record the attestations of a majority.
//
// Apart from such blocks, a replica fetches two full chains' worth of bytes on the word of one
// member, and one more whenever the time without a decision doubles. Further blocks wait until another
// member votes for them or builds on them. Their signed headers are kept until the next decision: a
// Byzantine proposer can add two in each of its slots, each of up to host.Limits.FactBytes.
//
// Offences are found among relayed attestations. One that appears only inside a block counts for
// finality on that chain, but yields no evidence.
//
// A block holds about 400 attestations with 64-byte signatures, which bounds the size of a committee.
// An adoption holds the signatures of a majority. With longer ones or more than 1,024 members, raise
// host.Limits.FactBytes.
//
// # Sources
//
// Rules and functions name their counterparts in ethereum/consensus-specs at a08d8a6: fork-choice.md,
// beacon-chain.md and validator.md of phase0, and the inactivity scores of altair. They differ in
// these points:
//
//   - An epoch's checkpoint is the last block before it, so the first committee need not race a block.
//   - Justification needs more than two thirds of the balance, and a majority of the original weight.
//     Only epochs with such a majority leak. Two sides of a partition cannot both finalize, unless
//     a member votes on both.
//   - There are no rewards, deposits or exits. A leaked balance recovers by attesting. The application
//     changes members and punishes offences.
//   - Duties derive from host.Epoch.Seed and are predictable. There is no RANDAO.
//   - Signatures are not aggregated. Blocks include only attestations of their own chain's targets,
//     until the end of the next epoch.
//   - The fork choice counts relayed attestations, not those in blocks, and only for eight epochs.
//   - Proposers do not reorganize late blocks.
package gasper
