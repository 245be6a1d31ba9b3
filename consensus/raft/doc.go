// Package raft replicates a state machine on a few servers of which a minority may crash. It follows
// Ongaro's dissertation, as a table of rules named after its sections. Use it among servers that trust
// each other; for those that do not, there is package tendermint. Most programs use it through
// package service.
//
// # Concepts
//
// Time is divided into terms, each with at most one leader. The leader appends commands to its log and
// sends the log to the others. What a majority has on disk is committed, and is applied everywhere in the
// same order. The rules are in rules_*.go, one file per phase: elections with PreVote (section 9.6),
// replication, snapshots, membership by joint configurations, and clients' requests. One turn sends a
// server one message, however many commands have come. A leader's entries leave before its own disk has
// them (section 10.2.1), and its copy counts once it is durable.
//
// The rules run in three forms:
//
//   - [Protocol] is Raft for package host, with member IDs, learners, streamed snapshots and backups.
//   - [FixedProtocol] is the form of blockchain nodes. Its members cannot change, and its snapshots travel
//     in Raft's own messages. It shares neither stores nor clusters with Protocol. [AdoptStore] prepares
//     the store of a standalone replica for it.
//   - [Table] is for a host of the program's own, which runs it by rule.Open and encodes its messages by
//     [Wire]. The network may lose, repeat and reorder them, but must know their senders.
//
// # Concurrency
//
// The first two forms return a host.Replica, which any task may use. Only the leader accepts requests.
//
// # Errors
//
// Requests fail with the errors of package replog. A server that has lost acknowledged entries stops with
// replog.ErrDataLost under Protocol, and otherwise with [ErrDataLost]. A host of the Table receives that as
// a message whose body is an error.
//
// If a write takes more than two election timeouts, the host stops the leader's heartbeats and fails
// requests with replog.ErrDiskStalled until the write completes, so that the other members elect a new
// leader. The leader of one or two members has no successor, and keeps leading.
//
// # Limits
//
// Never empty a member's store, restore it from a backup or run two copies of a server: it could vote
// twice, or help to overwrite committed entries. A server refuses to go on if its log is empty although
// another member knows that it had entries, or if it lacks entries that it has acknowledged to the current
// leader. That is a safeguard and no guarantee, since it needs a message from a member that knows.
//
// There are [ServersMax] server numbers. A leader declines a command over Options.EntryBytes, and any
// command while 16,384 entries are uncommitted. FixedProtocol holds its last snapshot in memory, and a
// snapshot of the Table has at most [SnapshotBytesMax].
//
// A leader has at most Options.FlightBytes of entries and snapshot in flight to a server, or one entry or
// piece if that is larger. Beyond that, a server that does not answer gets only empty heartbeats. Links
// should carry Options.MessageBytes well within one election timeout.
//
// Leases depend on clocks: within Options.Lease, two clocks must drift apart by less than Election
// exceeds Lease. Election must be longer than the Lease of every server, also while options are being
// edited. Without a lease, clocks affect only progress.
//
// # Costs
//
// Package bench/raft compares it with etcd's RawNode. The figures are in docs/performance.md.
//
// # Testing
//
// Package assure explores every state of small models. Figure 8, stale reads, disruptive servers and the
// bug of single-server changes are transcripts. Simulated clusters of both hosted forms run under a seeded
// mix of operational faults, and are checked for agreement, linearizability, progress, traffic and memory.
// The injected bugs are a disk that lies, a disk that keeps nothing, and a state machine that applies late.
//
// # Sources
//
// Ongaro: Consensus: Bridging Theory and Practice, 2014. Refused votes need no answer here, and a server
// that hears from a leader votes for nobody (section 4.2.3), also just after it has started.
package raft
