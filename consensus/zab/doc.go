// Package zab is ZooKeeper's atomic broadcast for package host: a replicated log among members of
// which a minority may crash. Members must trust each other.
//
// # Concepts
//
// [Protocol] returns the protocol and [Spec] what package assure verifies of it. An entry's zxid is
// its epoch and its index. Each leader takes four phases, with one file of rules each:
//
//   - Election. Members exchange votes until a quorum prefers the same, most recent history. This is
//     only a hint: safety does not depend on it.
//   - Discovery. The elected member chooses an epoch above those of a quorum, and a quorum promises to
//     follow no older one.
//   - Synchronization. The leader makes each history equal to its own by DIFF, TRUNC or SNAP. When a
//     quorum has acknowledged NEWLEADER, that whole history is committed.
//   - Broadcast. Only now does the leader take requests. It pipelines them in batches, in the order of
//     their arrival. Observers, the host's learners, get only committed entries.
//
// ZooKeeper relies on TCP for order. Here each synchronization begins a numbered session, and a
// follower that notices a lost message asks for a new one. docs/protocols/zab.md lists all differences.
//
// # Concurrency
//
// The protocol is a value that replicas may share. A [Server] belongs to its rules.
//
// # Errors
//
// Requests fail as package replog describes.
//
// # Limits
//
// Those of packages replog and logrules apply, and LogConfig.Lease is ignored. Never put back an
// older copy of a member's store: it would break that member's promises, and is not detected.
//
// FIFO client order holds for the commands submitted to one replica: see host.Log.Submit. There is no
// client session that carries it to another, and package service orders no concurrent commands.
//
// # Sources
//
// Rules are named after the actions of FastLeaderElection.tla and ZkV3_7_0.tla, and invariants after
// those of Zab.tla, all in zookeeper-specifications of github.com/apache/zookeeper. Rules that begin
// with "reconfig:" or "host:" have no counterpart there.
package zab
