// Package raft races consensus/raft against etcd's RawNode: three nodes in one process, closed loop, 128-byte commands.
//
//	go test -run xxx -bench . -benchtime 5x ./raft
//
// Each of etcd's nodes has a task that drains at most 256 messages, puts the proposals among them into one MsgProp, and goes through Ready until there is none: the
// best loop that we know. Ours are modules of package rule, each proposal a message of its own.
//
// BenchmarkDisk is the same with logs that are synced: etcd's with AsyncStorageWrites, an append thread and a plain file; ours over store/pebble. Both leaders send entries
// before their own disk has them. BenchmarkSustained runs twenty times as long.
//
// With -tags with_tla, TestTrace writes what three of etcd's nodes log for their TLA+ specification, for the tests of consensus/raft to follow.
//
// The figures are in docs/performance.md.
package raft
