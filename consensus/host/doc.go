// Package host runs consensus protocols that are written as rule tables. A protocol supplies its
// messages, rules and invariants. The host supplies admission, signatures, relay, bodies, evidence,
// the decision log, catch-up, snapshots, epochs, status and events.
//
// # Concepts
//
// A [Protocol] and a [Config] make a [Replica]. A [Family] is a protocol whose rules order bodies. It
// declares its signed facts with [Facts]. Its rules see only hashes, and talk to rule.Host:
//
//	the rules send   the host sends
//	Entered          Work, if they are idle
//	Build            Built
//	Validate         Validated
//	Decide           Applied
//	Prefer           Learned, Tick, Overdue, Selected
//
// All of these may be sent with Tx.Early. [Traits] select the shape: a sequence of decisions, forks
// with finality, a DAG or sampling, or a crash-tolerant log. The application is a consensus.App with
// optional extensions, such as [Speculator], [Merger], [Producer], [RequestPool] and [Archive].
//
// Rules that draw lots or generate threshold keys get [Keys] in their [Epoch].
//
// A crash-tolerant log is a [LogFamily], whose rules use package replog; see [Replica.Log]. An
// application with a large state is a [Snapshotter], and one on disk may return a [RepeatableView].
//
// Every fault threshold of the host comes from Traits.Quorum and Traits.Witness.
//
// For a Family the host guarantees that:
//
//   - A body is durable before a fact leaves that the rules said after its Built or Validated.
//   - Received facts are durable before anything that the rules store because of them.
//   - Signatures cover cluster, protocol, epoch and pool. They may have up to 8 KiB. Tendermint has
//     a format of its own, which leaves cluster and protocol to Config.Sign: see Config.SignCoversCluster.
//   - The application gets decisions in order, with their payloads.
//   - Queues are bounded for each peer. A slow application delays only the answers that it owes,
//     and neither other votes nor timers.
//   - If a member is a quorum by itself, it looks for work only once its earlier decisions have arrived.
//   - Undecided descendants of an epoch's last decision are discarded.
//
// [Replica.Sessions] and [Serve] connect replicas over package p2p.
//
// Any other transport passes [Replica.Current] and [Replica.Feed] to
// [Replica.Receive], answers [Replica.Missing] from [Replica.Body], gives [Replica.Decision] to peers
// that are behind, and carries direct messages from [Replica.Take] to [Replica.Deliver]. It may lose,
// repeat and reorder messages. A [Verifier] checks decisions without a replica, and a [Checkpoint]
// lets a replica start from one.
//
// # Components
//
// A replica has one of two drivers. That of a Family runs three tasks: the rules, the application, and a
// runner that passes events between them and these components. Each owns the state beside its name, and
// none refers to the runner:
//
//	internal/inbox      unchecked and early input of peers
//	screener            the batch of facts that is being checked
//	internal/gate       admitted facts, and the window of rounds
//	internal/journal    the stored copy of received facts and bodies
//	internal/relay      the feeds that transports read
//	internal/bodies     undecided bodies, and which are valid or missing
//	verdicts, proposer  open Validate, Build and Prefer requests
//	pacemaker           the measured delays behind [Epoch.Timeout]
//	evidencePool        offences, and the votes of the last heights
//	decider             decisions that are not applied yet
//	internal/decisions  the decision log, its tip and the state digests
//
// The protocol's shape and the application's extensions are resolved once, in New. In a simulation the
// runner checks the components' invariants after each decision. The driver of a LogFamily applies entries
// to a [StateMachine] and keeps the member list. Both drivers save, retain, transfer and restore snapshots
// through consensus/internal/snapshot. DESIGN.md draws the components, and follows a
// service command through them.
//
// # Concurrency
//
// A Replica's methods may be called from any task. The application gets one call at a time, except
// for [Archive] and [RequestPool]. Sign and Verify must be safe for concurrent use.
//
// # Errors
//
// [ErrMessage] and [ErrRefused] are violations and go to Config.Blame. Facts that are known, outdated
// or too far ahead are dropped. Run ends with the error of the store or the application, or with
// [ErrConfig], [ErrForked], [ErrDiverged] or [ErrDataLost]. Never use a key with an older copy of
// its store, or in two places: it could vote twice before the host notices.
//
// # Limits
//
// See [Limits]. A fact meets the cheapest check that refuses it: size, form, height, epoch, author,
// round, repetition, the protocol's check, and then the signature, in a batch. Each peer may have 256
// messages waiting, so do not queue more in one transaction. A body has at most 4,096 undecided
// ancestors. A decision has at most 31 MiB: rules must spread more over several heights. A peer that
// is more than Config.Keep decisions behind needs a checkpoint or a snapshot. While a replica catches
// up, it admits only 64 rounds and Limits.Rounds above a pool's floor.
package host
