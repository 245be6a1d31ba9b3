// Package abci runs an unmodified ABCI 2 application, in any language, on Synod's BFT protocols. It
// takes CometBFT's place at the application's socket and serves its RPC. The command is
// cmd/synod-abci, and the manual is docs/guides/abci.md.
//
// # Concepts
//
// A [Node] has a consensus replica, a mempool and a block store. ABCI cannot build on an undecided
// block, so a pipelined protocol decides empty fillers between blocks. The application never sees
// them: its heights count blocks, and those of package host count decisions.
//
// Validators sign each decided block. The next block carries those signatures and the app hash, which is
// the chain's only from then on: see [LastConfirmed]. From rule version 2 on, they are precommits that
// CometBFT's light client verifies.
//
// A block and its results are durable before Commit. At a start the node replays the blocks that the
// application lacks, or restores a snapshot that validators vouch for.
//
// # Concurrency
//
// A Node's methods may be called from any task. Each of ABCI's four connections carries one call at
// a time, and no CheckTx runs during Commit. The node uses sockets, so it cannot run in a simulation.
//
// # Errors
//
// [New] returns [ErrConfig], [ErrUnsupported] or an error of the store. [Node.Run] may also end with
// [ErrApplication], [ErrValidatorUpdate] or an error of package host, such as host.ErrDiverged.
//
// # Limits
//
// A block has at most 24 MiB of transactions, or 4 MiB before rule version 2. See [MempoolConfig] and
// [RPCConfig] for their limits. A vote extension has at most 1 MiB.
package abci
