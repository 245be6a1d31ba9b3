// Package order lets replicas agree on one chain of blocks without forks: it joins the families of package consensus to a node, as its node.Order. The node's chain,
// ledger, pool and store, and what it says to clients, stay what they are with leaders by turn. Use the families themselves to replicate what is no chain.
//
// # Concepts
//
// The members are the keys of the genesis, each with one vote. A block a slot is made, as soon as the slot begins, by whoever may propose; with
// Config.Idle only when a transaction waits, or when none has for so long.
//
// By a badge, its peer id signed by its key, a member shows its peers which one it is.
//
//   - [Tendermint] bears members that lie, if they are less than a third. Its messages are facts (package facts), relayed by everyone, but late to who hears all
//     members itself, as their badges prove; who is behind asks for decisions, which prove themselves.
//   - [Raft] bears members that crash, if they are less than half; it trusts what they say. Each pulls from each other what that one owes it. Who shows no badge is not
//     heard, or answered. Members relay messages along shortest paths, so any connected topology works
//     in which a round trip takes well under the election timeout: two slots, or 500 ms if that is more.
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
// and what it has forgotten comes from the others' chains. Who has lost its store must not begin anew with its key: it has given its word. Raft takes up to 64 members,
// all of them with a key.
package order
