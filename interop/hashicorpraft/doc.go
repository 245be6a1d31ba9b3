// Package hashicorpraft runs an unmodified FSM of github.com/hashicorp/raft as a machine of package service,
// under any of its protocols. docs/migrating/from-hashicorp-raft.md is the guide.
//
// [New] wraps the FSM, and [WriteBackup] converts the old cluster's snapshot. A command is the Data of a
// raft.Log. Its Index counts commands, its AppendedAt is service.Now, its Term is 1, and it has no Extensions.
// A raft.BatchingFSM gets each command through ApplyBatch, in a batch of its own.
//
// The adapter keeps that library's habits, since FSMs may rely on them: a sink's Cancel after Close does
// nothing, for example. It is a nested module, so other programs depend on neither that library nor bbolt.
//
// # Concurrency
//
// As under hashicorp/raft, Apply, Snapshot and Restore run one at a time, and Persist runs beside Apply.
// A snapshot is persisted at most once, and is released before the next one is taken. Restore never runs
// beside Persist. The calls may come from different goroutines.
//
// # Errors
//
// A response that is an error reaches the caller as a text under service.ErrRejected. A failed or cancelled
// snapshot is a warning, and is tried again. An error of Restore or a panic stops the replica.
//
// # Limits
//
// The FSM must start empty, since the log is replayed into it. For a state that stays on disk, implement
// service.Durable as package boltkv does. Each Persist must write the whole state to its sink. An FSM that leaves
// that to its own raft.SnapshotStore, or writes only the changes since its last snapshot, would lose data.
// A snapshot of no bytes fails, unless Config.EmptySnapshots is set. Under a Byzantine protocol, equal states must
// persist equal bytes. Package servicetest checks all of these. The FSM is not told of changes of members.
package hashicorpraft
