// Package chainsel selects the best valid chain among the blocks a node is given, keeps it on disk, and shows it to everybody else
// as one consistent value. It is generic in the ledger's state and in the order of chains. It knows no network, no proof and no
// transaction; use it when blocks form a tree of which one branch counts. For protocols that decide each block once and for all it
// is too much.
//
// # Concepts
//
// The [Selection] is the newest K headers of the selected chain with the ledger's state after each; what is older is on disk
// alone, and final: no move of the selection rolls back more than K blocks, ever. Beside it stands the volatile part: forks, and
// blocks whose predecessor has not come yet (they wait: blocks may come in any order), in memory or staged in the store. [Chain.AddBlock] hands in a
// block; its promise [Added] has two stages, stored and decided. [Chain.Extend] hands in consecutive blocks for one move.
//
// One task selects, in rounds: take what was handed in; build the chains through the new blocks; let the ledger apply the most
// promising first, outside any transaction; cut a chain before a block that is invalid, and remember that block; if the best that
// is left is strictly better than the selection, write the difference in one durable batch; then move selection, ledger state,
// counts and the reason of the move in one transaction. Nobody sees a selection that a crash could take back, unless Config.Durability allows it.
//
// With a codec of states (Config.Encode) a second task writes the state K blocks back every so often, beside the selection task, which never waits for it. Open
// then replays what comes after the newest snapshot, instead of everything. A snapshot is durable before it is used, two are kept, and none is trusted: one that is
// torn, changed, of another chain, or that the ledger does not go on from is passed over for the older, and that for the start, with an [Event].
//
// A snapshot is also what a fresh node can start from instead of the genesis: [Chain.OpenSnapshot] gives it out, [Begin] puts it into an empty store. What was
// before its block is then neither stored nor served. Package p2p/statesync carries it.
//
// With Config.SnapshotAtEnd a scope that ends in order leaves the state after the tip too, and the next Open applies no block. The states before it are
// then unknown ([Selection.StateAt]) until a chain comes that leaves the selection before that block, which makes the selection task apply again what is
// stored after an older snapshot, once; headers that Open reads for that are checked for their links alone.
//
// With Config.States the ledger saves its own states, and a snapshot is a manifest of 0 bytes. With
// Config.Retain old blocks are deleted, up to the older snapshot; [Chain.Base] is the oldest left. A chain without its first blocks
// decodes each new snapshot before it relies on it. If that fails, it traces an error, and keeps the older snapshots and the blocks after them.
//
// With Config.ExternalFinality votes have the last word. [Chain.Prefer] selects any valid branch,
// [Chain.Finalize] forbids the rollback of a block, and the chain stops growing K blocks above that one.
// Both calls take the blocks themselves, since the volatile part may have dropped them.
//
// [Chain.Execute] applies a fork without selecting it, for header rules that depend on the fork's own state.
//
// [Chain.Switches] and [Chain.Declined] say why the selection moved to another chain, and why it did not.
//
// A [Follower] walks along the selection step by step, for a server of headers; [Chain.Range] reads blocks, for a server of
// bodies; [Chain.At] finds a header by its number.
//
// # Concurrency
//
// All methods of [Chain] are safe for concurrent use; one task uses a [Follower] at a time. Methods with a transaction are
// queries, to be composed with those of others; those with a context are commands. The selection task is the one writer of all but
// the queue; it ends with its scope, or with the first failure of the store, which then ends the scope. Ledger and CheckHeader
// must not depend on anything but their arguments.
//
// # Errors
//
// A block may be refused with a [Verdict], which blames nobody, or as [Invalid] with an [InvalidError], which blames who made it,
// and who relayed it if relaying asks for validation. [Open] gives a *disk.CorruptError for a stored chain that is not whole, and
// leaves it as it is; intact data that the ledger refuses gives [ErrRejected]. An error that wraps ledger.ErrLocal is no verdict: it ends the scope.
// One that wraps ledger.ErrHalt only leaves the block unselected.
//
// # Limits
//
// Each has its field in [Config] and its answer:
//
//   - the queue is full, in blocks or bytes: AddBlock waits. As much as it holds may be on its way from it into the volatile part, whose
//     limits are four times as high at least, so that no fast chain drives itself out;
//   - the volatile part is full, in blocks or bytes: of the blocks that nothing is built on the oldest arrival goes, so that what
//     is still growing stays. A block larger than all of it, in memory and in the store, is refused ([Full]). During a move it may also hold the blocks rolled
//     back, at most as much again;
//   - a block at or below number tip - K (more exactly, the anchor of the selection): [TooOld];
//   - a block with unknown predecessor, so far ahead that the volatile part could never hold the chain to it: [TooFar];
//   - the memory of invalid blocks is full: the oldest is forgotten, and is judged again if it comes again;
//   - followers, length of a range: [ErrLimit].
//
// All blocks of a fork must be in the volatile part at once. Bodies beyond VolatileBytesMax are staged in the store, by default up to
// 2K full bodies, and a switch to them is still one batch. Three rules keep that room for forks:
//
//   - lone blocks, and rolled-back blocks that nobody has extended, share VolatileBytesMax, and beyond it evict each other;
//   - with Config.CheckLink a fork is applied before it is staged, and all blocks that wait for an ancestor share VolatileBytesMax too;
//   - a block that waits for an ancestor goes once the anchor has reached its number.
//
// One who may sign headers can drive an honest fork out of the volatile part by sending as many blocks as that holds between two
// of the fork's blocks; no flood takes away what is selected.
//
// In memory: K headers and states and as much again to grow into; the volatile part and the queue, their bytes and 1 KiB for each block; 512 bytes for
// an invalid block; for a follower the headers of the selection it saw last; and a state that is being written, with its decoded copy if it is read back. Open replays K + SnapshotEvery blocks or a few more, or, without a codec, the whole chain. What lies before the
// snapshot it used is checked when it is read.
//
// # Stored form
//
// That of package disk. Only the selection outlasts a restart.
//
// # Testing
//
// The tests hold a naive model beside it (random trees in random order), stop it at every operation of the store, and plant the
// bugs that the design excludes.
//
// Beside their peers stand BenchmarkBulkSync (bare signature checks), BenchmarkProvenSwitch (bare validation) and BenchmarkRestart (the store's own open, after kill -9 and after a
// clean stop; a million blocks with -long).
//
// # Sources
//
// Cardano's ChainDB (IntersectMBO/ouroboros-consensus, Storage/ChainDB, and its technical report, chapter 11): selection through
// the new block, two-stage promise, valid prefixes, followers.
package chainsel
