// Package service replicates a typed state machine, over libp2p and pebble, with any consensus
// protocol whose decisions are final. docs/guides/replicate-a-service.md is the guide. For a
// blockchain use package node, and for a transport or a log format of your own, consensus/host.
//
// # Concepts
//
// [Open] starts a [Replica] from a [Machine], a directory and the members' addresses. Any replica
// takes commands, and applies each exactly once through retries and changes of leader. The machine
// keeps its state in transactional variables: [Read] runs a linearizable query on any replica, and a
// query that waits is a watch. [Map], [Value] and [DiskMap] are states with snapshots. [Dial] returns
// a [Client] for another process, which reads through a named [Query].
//
// An application changes through Config.Version, which [Version] shows to Apply once all members support
// it. A member never skips a command or a part of a snapshot that it cannot decode: it stops with
// [ErrIncompatible]. docs/guides/change-a-service.md is the guide, also to [Now] and leases.
//
// Members and clients are known by the [ID] of their key, which every connection proves. Only members
// exchange consensus messages, and Config.Authorize decides what others may do. Config.Admit and
// [Query.HandleFrom] decide that for each command and query.
//
// A [Node] runs several groups on one store and network, which may be the simulator's.
//
// The package links Raft, its default, and no other protocol.
//
// # Concurrency
//
// All methods of a Replica, a Client and a Node may be called from any task. They run until the
// scope that opened them closes, or until Close; the scope may be nil.
// Concurrent commands are applied in no particular order.
//
// # Errors
//
// A request is retried until its context ends, so give it a deadline. The error then matches the
// context's and [ErrUnavailable], and says what the cluster waits for. [ErrUncertain] tells whether
// the request may have taken effect. [ErrOverloaded], [ErrNoSpace] and [ErrTooManyKeys] refuse a command, and pass
// when there is capacity or space again. The other sentinels name causes that a retry does not cure.
//
// # Limits
//
// A command has at most Config.CommandBytes, and a result 8 MiB. A cluster has at most 64 members. It
// remembers the 65,536 most recently used sessions. A client uses four sessions, or one per batch
// under a Byzantine protocol. A retry that outlasts its session fails with [ErrSessionExpired] and is
// not applied again. An idempotency key also lasts for Config.KeyRetention. A forgotten one counts as new.
// Where the results of a batch exceed
// 512 bytes, they are dropped once 32 MiB of such results follow. A retry then gives [ErrResult].
//
// For each member or authorized client, a node holds up to 4,096 streams, 32 MiB of requests and
// 64 MiB of answers. Messages of up to 16 KiB do not count. A client holds further requests back.
// Those that still arrive, and further answers, are refused and tried again.
// Other peers get 16 streams each and 256 in all.
//
// A node takes 2,048 connections besides its members'. A client of Dial runs 1,024 queries, up to 66,560 watches and 1,024 calls of
// ProposeOnce at a time, and further ones wait. A watch that lists a Map or a DiskMap runs after each change of it.
//
// Under a Byzantine protocol every member may write. A client must set ClientConfig.Quorum, or
// Pinned to trust the member that answers it.
package service
