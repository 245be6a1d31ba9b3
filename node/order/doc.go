// Package order provides [Tendermint] and [Raft] as a node.Order. Each is the engine of package hosted
// with the stores and the sessions of earlier releases, so a running network can be upgraded one node
// at a time. Use package hosted for any other protocol.
//
// # Concepts
//
// The first members are the keys of the genesis. A block is made in each slot; with Config.Idle, only
// when a transaction waits or none has for that long. A node without a key follows the chain.
//
// Peers of node.VersionHost or later use the sessions of package host. The rest of this package serves
// older peers, which prove their membership by a signature over their peer ID:
//
//   - Under Tendermint they exchange votes and whole blocks through package facts, and fetch one
//     decision at a time.
//   - Under Raft they poll each other for messages and missing blocks. From version 5 on they also relay
//     messages, and upgraded members take part in that.
//
// A block is not synced once more when it is appended: votes and log entries are durable before they are said, and with them what they are about. After a power loss the last
// blocks may be missing in a node's chain, until its order appends the same ones again.
//
// # Errors
//
// Both end the node if the store or the ledger fails, and Tendermint if a third of the members have lied. A store whose chain was made in another way refuses to start.
// A Raft member whose ledger refuses a block that the leader has accepted ends with [ErrDiverged].
//
// A peer that lies about who it is, or talks nonsense, is reported as a violation (docs/security.md). A member that contradicts itself under Tendermint is among the node's
// Equivocations, with both messages as [tendermint.Message.Bytes] gives them, without a block.
//
// # Limits
//
// A member may be away for any time, as long as it keeps its store: Tendermint's decisions are kept as the chain is; Raft's log is short,
// and what it has forgotten comes from the others' chains. Who has lost its store must not begin anew with its key: it has given its word. Raft takes up to 64 members.
//
// Deprecated: Use hosted.New with tendermint.Protocol or raft.Protocol. A chain that began with
// this package keeps using it.
package order
