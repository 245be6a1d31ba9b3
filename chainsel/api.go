package chainsel

import (
	"context"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/erase"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Chain selects the best valid chain among the blocks that it is given, keeps that chain in a store,
// and lets others read it. The selected chain is called the selection. Forks, and blocks whose parent
// has not arrived, are kept beside it in the volatile part, which a restart empties.
//
// [Open] makes a Chain. It is safe for concurrent use.
type Chain[S any] struct{ db erasedChain }

// Open resumes the chain in Config.Store, and starts the task that selects chains in the scope s. An
// empty store gives a chain that is at the genesis.
//
// Open checks the stored blocks and applies them to the ledger again. With snapshots (Config.Encode or
// Config.States) it does so only for the blocks after the newest usable snapshot.
//
// It returns an error that names an invalid field of cfg, a *disk.CorruptError that names the damaged
// part of the store, disk.ErrGenesis for the store of another network, [ErrRejected] if the ledger refuses
// intact stored data, or the error of the store or of ctx. A damaged store is left unchanged. If the store or
// Config.States fails to read a snapshot, Open tries an older one, and the one that it could not read stays
// until the next snapshot is written.
func Open[S any](ctx context.Context, s *registry.Scope, cfg Config[S]) (*Chain[S], error) {
	db, err := openErased(ctx, s, eraseConfig(cfg))
	if db == nil {
		return nil, err
	}
	return &Chain[S]{db}, err
}

// Begun reports whether Config.Store holds a chain.
func Begun[S any](cfg Config[S]) (bool, error) { return begunErased(eraseConfig(cfg)) }

// Begin writes a snapshot into a store that holds no chain. [Open] then continues from the snapshot's
// block, and earlier blocks are never stored or served. That block can never be rolled back, so the
// caller must know that it is final and on the right chain.
//
// Begin checks the block's header with Config.CheckHeader, and its body against the header. Only
// Config.Decode checks the state, so a forged state is detected only if Decode compares it with what
// the block commits to. Begin holds one chunk of the encoded state in memory at a time, in addition to
// the state that Decode builds.
//
// A crash or an error leaves the store without a chain, unless the last batch had already reached the
// store. The chain is then complete, and [Begun] reports it.
//
// Begin returns an error that names an invalid field of cfg, an *InvalidError if the snapshot is at
// fault, or the error of the store or of ctx. It also fails if the store already holds a chain.
func Begin[S any](ctx context.Context, cfg Config[S], s chain.Snapshot) error {
	return beginErased(ctx, eraseConfig(cfg), s)
}

// Jump is like [Chain.Jump] for a store that no Chain has open. The store need not hold a chain. If
// its chain already begins at the snapshot's block, as after an interrupted jump, Jump only finishes
// deleting the older blocks.
func Jump[S any](ctx context.Context, cfg Config[S], s chain.Snapshot) error {
	return jumpErased(ctx, eraseConfig(cfg), s)
}

// Jump replaces the whole chain by a snapshot, in one durable batch. The snapshot's block must be
// higher than the finalized block, or else the error is [ErrConflict]. As for [Begin], the caller must
// know that the snapshot's block is final. Followers lose their place in the old chain: see
// [ErrPruned].
//
// After an *InvalidError or ErrConflict the chain is unchanged. After any other error, or a crash,
// pass the same snapshot to the function [Jump] before the next [Open]. That is necessary because
// Config.Decode may already have deleted the states in Config.States.
func (c *Chain[S]) Jump(ctx context.Context, s chain.Snapshot) error { return c.db.Jump(ctx, s) }

// OpenSnapshotAt is like [Chain.OpenSnapshot], but returns the snapshot of the state after block n,
// and no headers. With Config.States it also finds an older state that is still kept only because
// another reader has it open.
func (c *Chain[S]) OpenSnapshotAt(ctx context.Context, n chain.BlockNo) (chain.Snapshot, error) {
	return c.db.OpenSnapshotAt(ctx, n)
}

// Selection returns the selected chain with its ledger states.
func (c *Chain[S]) Selection(tx *stm.Tx) Selection[S] {
	fragment, state, history := c.db.selected(tx)
	return Selection[S]{fragment, erase.To[S](state), history}
}

// Tip returns the last block of the selection.
func (c *Chain[S]) Tip(tx *stm.Tx) chain.Tip { return c.db.Tip(tx) }

// Oldest returns the block at which the stored chain began when it was opened, such as the genesis or
// the block that [Begin] was given. The result never changes. With Config.Retain, which deletes old
// blocks, use [Chain.Base].
func (c *Chain[S]) Oldest() chain.Tip { return c.db.Oldest() }

// Has reports whether the chain already has a block, so that it need not be fetched. It looks in the
// last K blocks of the selection and their anchor, in the volatile part, and in the queue of
// [Chain.AddBlock]. It returns false for older blocks, which no rollback can reach, even if they are
// stored.
func (c *Chain[S]) Has(tx *stm.Tx, hash chain.Hash) bool { return c.db.Has(tx, hash) }

// Invalid returns the *InvalidError of a block that was found invalid, and nil for any other block.
// Only the block at fault is remembered, so the result is nil for its descendants. Only the newest
// Config.InvalidMax invalid blocks are remembered.
func (c *Chain[S]) Invalid(tx *stm.Tx, hash chain.Hash) error { return c.db.Invalid(tx, hash) }

// Stats returns the counters, which start from zero at Open.
func (c *Chain[S]) Stats(tx *stm.Tx) Stats { return c.db.Stats(tx) }

// Switches returns the most recent changes of the selection that rolled blocks back, oldest first and
// at most Config.LogMax of them. Event.Why gives the reason why the new chain was better. The caller
// must not modify the slice.
func (c *Chain[S]) Switches(tx *stm.Tx) []Event { return c.db.Switches(tx) }

// Declined returns the most recent chains that were not selected and blocks that were refused, oldest
// first and at most Config.LogMax of them. Event.Verdict and Event.Why give the reason. They are kept
// apart from [Chain.Switches], so a flood of refused blocks does not displace those events. The caller
// must not modify the slice.
func (c *Chain[S]) Declined(tx *stm.Tx) []Event { return c.db.Declined(tx) }

// Snapshot returns the block of the latest snapshot, which holds the state after that block. It is the
// snapshot that Open resumed from, until another one has become durable. The result is the zero Tip if
// there is none.
func (c *Chain[S]) Snapshot(tx *stm.Tx) chain.Tip { return c.db.Snapshot(tx) }

// OpenSnapshot returns a snapshot that a new node can pass to [Begin]. It chooses the newest one whose
// block can no longer be rolled back and is followed by at least depth selected blocks. The result
// includes the headers of the first depth of those blocks. The error is [ErrNotFound] if there is no
// such snapshot.
//
// Without Config.States, the result's State reads from the store. Reading fails once newer snapshots
// have replaced this one, which is Config.SnapshotEvery blocks later at the earliest.
//
// With Config.States, State is also an io.Closer, and stays readable until the caller closes it.
// OpenSnapshot then waits until the state has been encoded once to measure its length. That
// measurement continues even if ctx ends. If it takes 5 seconds or more, later calls return this state
// in preference to newer ones for some minutes.
func (c *Chain[S]) OpenSnapshot(ctx context.Context, depth int) (s chain.Snapshot, err error) {
	return c.db.OpenSnapshot(ctx, depth)
}

// Finalized returns the newest block that cannot be rolled back. With Config.ExternalFinality, that is
// the highest block that [Chain.Finalize] has accepted, or the block of a later jump. Otherwise it is
// the anchor of the selection, which is the block just before Selection.Fragment's first header.
func (c *Chain[S]) Finalized(tx *stm.Tx) chain.Tip { return c.db.Finalized(tx) }

// Prefer selects a branch regardless of Config.Order, even one that is shorter than the selection. It
// needs Config.ExternalFinality. The choice holds until the next call, or until [Chain.AddBlock]
// brings a better chain.
//
// The blocks must be consecutive, and the first must follow the finalized block or a known descendant
// of it. An empty branch selects the finalized block. Blocks more than K above the finalized block are
// left out.
//
// The error is [ErrConflict] if the branch is not known to descend from the finalized block, an
// *InvalidError if one of its blocks is invalid, and [ErrLimit] if all of its blocks would be left out
// or the ledger halts. It may also be [ErrClosed], or the error of ctx, after which the branch may
// still be selected.
//
// A refusal leaves the selection unchanged, with one exception: a branch that is larger than the
// volatile part is selected in steps, and the steps before the refusal remain.
func (c *Chain[S]) Prefer(ctx context.Context, branch []chain.Block) error {
	return c.db.Prefer(ctx, branch)
}

// Finalize forbids any rollback of b. When it returns, that decision is as durable as
// Config.Durability requires. If b is not selected, Finalize first switches to the best chain through
// b, so the parent of b must be known. Finalizing a block that is already final changes nothing.
//
// The errors are those of [Chain.Prefer], with [ErrLimit] for a block more than K above the finalized
// one.
func (c *Chain[S]) Finalize(ctx context.Context, b chain.Block) error { return c.db.Finalize(ctx, b) }

// NewFollower opens a follower, which the caller must close. The error is [ErrLimit] if
// Config.FollowersMax followers are already open.
func (c *Chain[S]) NewFollower(ctx context.Context) (*Follower, error) { return c.db.NewFollower(ctx) }

// Base returns the oldest block that is stored now, or the genesis if none has been deleted. It
// advances as Config.Retain deletes old blocks, and with a [Chain.Jump].
//
// Base advances only after the store has accepted the deletion. So if a batch is written to the same
// store after Base has advanced, no crash can keep that batch and bring the blocks back. Reads of
// those blocks fail with [ErrNotFound] a little earlier, as soon as the deletion begins.
func (c *Chain[S]) Base(tx *stm.Tx) chain.Tip { return c.db.Base(tx) }

// AddBlock queues a block for selection, and returns a promise of the result. It checks the body and
// the header on the caller's goroutine, refuses a block that is known to be invalid, and waits while
// the queue is full. A block that is already known is not queued again. If it is still in the queue,
// AddBlock returns the same promise. Otherwise the promise is fulfilled at once with the block's
// current status.
//
// The error is an *InvalidError, [ErrClosed] or that of ctx, and means that the block was not queued.
// Once a block is queued, it is processed even if ctx ends.
func (c *Chain[S]) AddBlock(ctx context.Context, b chain.Block) (*Added, error) {
	return c.db.AddBlock(ctx, b)
}

// Block returns the block at a point. It may be a selected block of any age, or a block of the
// volatile part. The error is [ErrNotFound] if it is neither, or is no longer kept.
func (c *Chain[S]) Block(ctx context.Context, p chain.Point) (chain.Block, error) {
	return c.db.Block(ctx, p)
}

// At returns the header of the selected block with number n, of any age. It costs a lookup in memory
// or one read of the store. The error is [ErrNotFound] for 0, since the genesis has no header, for a
// number above the tip, and for one below the oldest stored block.
//
// The selection can change between two calls, so the headers that they return for consecutive numbers
// may belong to different chains.
func (c *Chain[S]) At(ctx context.Context, n chain.BlockNo) (*chain.Header, error) {
	return c.db.At(ctx, n)
}

// Range iterates over the blocks from one point to another, oldest first and including both. The
// points must be on the same chain, which need not be the selected one. The set of blocks is fixed
// when the iteration starts. An error ends the iteration, and is one of these:
//
//   - ErrNotFound before any block: no known chain leads from the first point to the second;
//   - ErrNotFound later: a block was pruned meanwhile, or rolled back without room in the volatile part;
//   - ErrLimit: the range has more than 256 blocks;
//   - the error of ctx or of the store, or a *disk.CorruptError.
func (c *Chain[S]) Range(ctx context.Context, from, to chain.Point) iter.Seq2[chain.Block, error] {
	return c.db.Range(ctx, from, to)
}

// BlockAt returns the selected block with number n. Its errors are those of [Chain.At].
func (c *Chain[S]) BlockAt(ctx context.Context, n chain.BlockNo) (chain.Block, error) {
	return c.db.BlockAt(ctx, n)
}

// SnapshotEvery returns Config.SnapshotEvery, or its default.
func (c *Chain[S]) SnapshotEvery() int { return c.db.SnapshotEvery() }

// Selection is an immutable view of the best valid chain. It holds the chain's last headers, at most K
// of them, and the ledger's state after each.
type Selection[S any] struct {
	Fragment chain.Fragment
	State    S // the ledger's state after the tip

	history erasedSelection // nil in the zero value
}

// Tip returns the last block of the selection.
func (s Selection[S]) Tip() chain.Tip { return s.Fragment.Tip() }

// StateAt returns the ledger's state after the block at p, which must be in the fragment or be its
// anchor. It returns false for any other point. It also returns false if the state is not in memory,
// because Open resumed from the snapshot of a later block or because of Config.RetainStates.
func (s Selection[S]) StateAt(p chain.Point) (S, bool) {
	state, ok := stateAt(s.history, p)
	return erase.To[S](state), ok
}

// Lookup returns the number and point of the block with a hash, if that block is in the fragment or is
// its anchor.
func (s Selection[S]) Lookup(hash chain.Hash) (chain.Tip, bool) {
	if s.history == nil {
		return chain.Tip{}, false
	}
	return s.history.Lookup(hash)
}
