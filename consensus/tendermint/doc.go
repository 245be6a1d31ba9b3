// Package tendermint is Byzantine fault tolerant consensus on one block after another. It follows "The
// latest gossip on BFT consensus", as a table of rules named after the lines of its algorithm 1.
// Validators have weights, and change between heights. Use it where members do not trust each other and
// less than a third of the weight is faulty. Otherwise a crash-tolerant protocol is cheaper.
//
// # Concepts
//
// At each height a validator goes through rounds of three steps: the round's proposer proposes, all
// prevote, and all precommit. Prevotes of more than two thirds for one value are a polka. A validator that
// sees it locks the value and precommits it, and precommits of more than two thirds decide. A lock is
// given up only for a newer polka, so two decisions cannot differ. The rules are in rules_*.go, one file
// per phase, and each conjunct of a guard is a condition of the paper. A decision takes three message delays.
//
// [Protocol] is the table for package host, which adds what the paper leaves out: admission and
// signatures, blocks, evidence, the application (consensus.App), the store and the sessions. The
// proposers' rotation makes one turn at each height. When the application changes the validators, the
// rules are built anew for an epoch with the new ones. Evidence against a validator that contradicts
// itself goes into a block, and so to the application, once per epoch.
//
// Tendermint has encodings of its own: [Message], [Block] and [Decision]. A proposal travels without its
// block. A peer that is behind is sent a Decision, which proves itself, and a replica that is no validator
// also decides from the votes that it receives. A transport must connect each pair of correct replicas
// sooner or later, and may lose messages: a replica repeats those of its height when nothing is decided
// for long, at intervals of one to four times the sum of a round's timeouts.
//
// [World] is the table with three correct validators and a faulty one, for package consensus/rule/explore.
//
// # Concurrency
//
// Package host says which tasks may use a replica, and which call the application.
//
// # Errors
//
// The errors are those of package host. The decoders return host.ErrMessage for malformed bytes.
//
// A proposal that the application refuses, or that exceeds this replica's host.Limits.BodyBytes, gets no
// vote and is no violation. If a quorum decides it, the replica applies it.
//
// # Limits
//
// host.Limits bound what others can make a replica hold. A message meets the cheapest check that refuses
// it: size, form, height, epoch, membership, round, proposer and repetition, and only then signature and
// application. Of a validator that contradicts itself, two messages per slot are kept, and more only for a
// value that a correct one has voted for.
//
// # Stored form
//
// The host's records are under "tendermint/": the first validators, the tip, snapshots, decisions, the
// blocks and messages of the open height, and host.Config.VoteFrom. The rules' state is under
// "rule/tendermint-" and the epoch. All of it is in one store, whose batches keep their order.
//
// Never use a key with an older copy of its store, or in two places: it could vote twice. A validator
// stops with host.ErrDataLost once a peer shows it a vote that it has forgotten, but it may have voted by
// then. host.Config.RequireState refuses an empty store before any vote, and VoteFrom is the safe way back.
//
// # Testing
//
// Package assure explores every state of small models. Hidden lock and amnesia are transcripts. Networks
// of replicas run in simulations with a seeded mix of operational faults, twins and changes of validators.
// The injected bugs are a forgotten lock, a quorum that is too small, and a disk that lies.
//
// # Sources
//
// Buchman, Kwon, Milosevic: The latest gossip on BFT consensus, 2018 (arXiv 1807.04938), algorithm 1. The
// rules go beyond the paper in these points:
//
//   - A height begins when there is work.
//   - The proposer has a timeout too, which the host may prolong.
//   - A polka of an earlier round also sets validValue.
//   - A round with a polka for nil and no proposal ends without the precommit timeout.
//   - A validator that is behind decides by a certificate.
package tendermint
