// Package hosted makes a node.Engine from any protocol of the consensus host. It links no protocol.
//
// # Concepts
//
// With a BFT protocol, chained or not, each payload is a block at the height of its number.
// Validators execute a block before they vote, so a decision also certifies its state root and any
// validator change. The host's decision log keeps only proofs, for as long as the node keeps blocks.
//
// A finality gadget makes no blocks. [NewGadget] runs it beside an engine that does, and gives it the
// oldest blocks of the best chain that are not final. The host stores those and sends them to nodes
// that have selected a rival. See node.ForcingLedger for replacing voters that have lost their quorum.
//
// With a DAG protocol (Traits.Merges), each validator proposes the transactions of its share of the
// senders, and every node derives a block from each decision: see node.Tree.Derive. The block has the
// latest slot of its batches. Their authors get equal shares of it, or from rule version 3 on shares by
// weight. With Traits.MergesBySlot, bytes that do not fit are ordered later. Whatever else is left out
// stays pending, and is proposed again.
//
// Such a decision does not prove the block, so each validator also signs the blocks that it derives.
// Nodes pull these attestations from their peers, and those of over a third of the weight are the block's
// proof. It follows the block by 100 ms and a round trip for each hop. A node waits up to 2 s for the proof
// of a change of validators before it follows that, and less if changes are under 4 s apart. It stops with
// host.ErrDiverged if a peer proves another block for the same decision, and its own has no proof 10 s later.
//
// With Traits.Forks, the node's tip follows the protocol's fork choice, up to K blocks beyond the last
// decision, and no block is delayed for its age. With Traits.Ticks, the protocol's slots are those of
// the genesis, by the local clock.
//
// With a crash-tolerant log, the leader proposes blocks as commands. The members are the genesis
// keys, whatever the ledger's stake. Full nodes fetch committed blocks, each signed by a member.
// Raft runs as raft.FixedProtocol.
//
// A block's time is the start of its slot, and slots rise. The slot length is thus the resolution
// of block time: with 1 ms slots, blocks follow as fast as consensus allows. Validators use the
// median of their clocks (node.Node.ClockOffset). BFT validators also withhold their vote from a
// block that is over 500 ms ahead. If a block is older than the start of its height by more than that and
// Config.Timeout, they delay their vote by 2 to 8 timeouts and make a rival. A log's leader takes the median of the
// members that it reaches, and in a tie the clock that better continues the chain's time.
//
// # Signed snapshots
//
// State sync needs state roots. With Config.SnapshotEvery, all nodes instead store a snapshot at the same
// heights, and the validators sign its hash. A node whose next block is pruned takes one that has
// the signatures of over a third of the weight. Peers pass those on, so it needs no link to a validator.
// Equal states must therefore have equal encodings. node.Start refuses a ledger whose validators can
// change, node.Config.States and pins. docs/state-sync.md describes the operation.
//
// # Chains of package bftchain
//
// To move such a chain to package node, stop all its nodes, give the ledger the Body of node.Ledger, and set
// Config.BFTChain, SnapshotEvery and Idle on all nodes. Body must return the same bytes as before. Validators can
// change only once SnapshotEvery is 0 again. docs/guides/build-a-node-from-modules.md has all steps.
//
// The chain keeps its rules. Under a DAG protocol an empty batch is valid, a derived block holds 1 MiB, and
// decisions are not paced by slots. With Traits.Forks the node's tip is always final. In both cases the engine's
// name ends in "+bftchain", so a store or a peer with the other setting is refused at the start.
//
// # Concurrency
//
// An engine serves one node, for one start.
//
// # Errors
//
// [New] returns [ErrMember], or names the field at fault. The engine ends its node with
// node.ErrDiverged, ledger.ErrLocal, or an error of the host or the store. A failing external signer
// does not end it. New returns sign.ErrExternal if the protocol needs the secret of such a key.
//
// # Stored form
//
// The host's keys. With a log protocol, "order/NAME/refused" holds the hash of the block at which a
// member diverged, and a full node keeps each block's proof at "order/proof/" and its number. With
// Traits.Merges every node does, and "order/proved" holds the newest such number.
// "order/signers" then holds the number of validator changes up to it, and the height of the last.
// "order/raft/marked" holds the first log index at which a leader said that it checks its blocks.
//
// # Limits
//
// With Traits.Merges the decision log holds the batches beside the chain. Validators that leave must
// stay connected until the block that removes them has its certificate, or no later block gets one.
//
// A log's newest Config.Recent to twice as many blocks
// are stored in the log as well as in the chain.
package hosted
