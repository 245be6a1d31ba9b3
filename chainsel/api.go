package chainsel

import (
	"context"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/erase"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Chain selects the best valid chain among the blocks it is given, keeps it in a store, and shows it. Made by [Open]; safe for concurrent use.
type Chain[S any] struct{ db erasedChain }

// Open resumes the chain that the store holds and starts the selection task in s. It checks all of the chain, or with snapshots (Config.Encode) what comes
// after the newest one that is of use. An empty store means the genesis.
//
// Errors: a field of cfg; a *disk.CorruptError naming what the store holds wrong, of which nothing is changed; ErrRejected; the store's; that of ctx.
func Open[S any](ctx context.Context, s *registry.Scope, cfg Config[S]) (*Chain[S], error) {
	db, err := openErased(ctx, s, eraseConfig(cfg))
	if db == nil {
		return nil, err
	}
	return &Chain[S]{db}, err
}

// Begun reports whether the store that cfg names holds a chain.
func Begun[S any](cfg Config[S]) (bool, error) { return begunErased(eraseConfig(cfg)) }

// Begin writes a snapshot into a store that holds no chain: [Open] then goes on from its block, and nothing before that is ever stored or served. No
// rollback passes that block, so the caller must know that it is final and on the right chain. Begin looks at the block itself (CheckHeader, body) and has
// Decode judge the state, which protects only if Decode compares it with what the block commits to. It holds one part of the encoded state in memory, beside the
// state that Decode makes.
//
// A crash, or an error, leaves a store without a chain. Errors: a field of cfg; an *InvalidError if the snapshot is to blame; the store's; that of ctx.
func Begin[S any](ctx context.Context, cfg Config[S], s chain.Snapshot) error {
	return beginErased(ctx, eraseConfig(cfg), s)
}

// Jump is [Chain.Jump] for a store that is not open, with or without a chain. If the chain begins at
// the snapshot's block already, it only finishes deleting the older blocks.
func Jump[S any](ctx context.Context, cfg Config[S], s chain.Snapshot) error {
	return jumpErased(ctx, eraseConfig(cfg), s)
}

// Jump replaces the whole chain by a snapshot of a block above the finalized one, in one durable
// batch. The caller must know that the block is final, as for [Begin]. Followers become Pruned.
//
// After an *InvalidError or [ErrConflict] the chain is as it was. Config.Decode may delete the states
// in Config.States, so after any other error or a crash, give the same snapshot to the function [Jump]
// before the next [Open].
func (c *Chain[S]) Jump(ctx context.Context, s chain.Snapshot) error { return c.db.Jump(ctx, s) }

// OpenSnapshotAt is like [Chain.OpenSnapshot] for the state after a given block, without headers. It
// also finds a state in Config.States that is kept only because another reader has it open.
func (c *Chain[S]) OpenSnapshotAt(ctx context.Context, n chain.BlockNo) (chain.Snapshot, error) {
	return c.db.OpenSnapshotAt(ctx, n)
}

// Selection returns the selected chain with its ledger states.
func (c *Chain[S]) Selection(tx *stm.Tx) Selection[S] {
	fragment, state, history := c.db.selected(tx)
	return Selection[S]{fragment, erase.To[S](state), history}
}

// Tip is the selection's end.
func (c *Chain[S]) Tip(tx *stm.Tx) chain.Tip { return c.db.Tip(tx) }

// Oldest is where the stored chain began at Open: the genesis, or the block that [Begin] was given.
// With Config.Retain, use [Chain.Base].
func (c *Chain[S]) Oldest() chain.Tip { return c.db.Oldest() }

// Has reports whether a block need not be fetched: it is among the last K of the selection, in the volatile part, or in the queue. Blocks
// that no rollback can reach any more are not looked for.
func (c *Chain[S]) Has(tx *stm.Tx, hash chain.Hash) bool { return c.db.Has(tx, hash) }

// Invalid is the *InvalidError of a block found invalid, nil for others. What follows such a block is not known here by itself; and of old
// cases only the newest InvalidMax are remembered.
func (c *Chain[S]) Invalid(tx *stm.Tx, hash chain.Hash) error { return c.db.Invalid(tx, hash) }

// Stats are the counts since Open.
func (c *Chain[S]) Stats(tx *stm.Tx) Stats { return c.db.Stats(tx) }

// Better reports whether a chain that ends in a is strictly better than one that ends in b, by Config.Order.
//
// Deprecated: Use [Chain.BetterChain]. A tip has no header, so Better follows Config.CompareHeaders only
// when a blockfetch.Client calls it.
func (c *Chain[S]) Better(a, b chain.Tip) bool { return c.db.betterTip(a, b) }

// Switches are the newest moves of the selection that took blocks off it, oldest first, at most LogMax: Event.Why says why the new chain was better. Not to be
// written to.
func (c *Chain[S]) Switches(tx *stm.Tx) []Event { return c.db.Switches(tx) }

// Declined are the newest chains that the selection did not move to, and blocks refused, oldest first, at most LogMax: Event.Verdict and Event.Why say
// why. No flood of them drives out what Switches tells. Not to be written to.
func (c *Chain[S]) Declined(tx *stm.Tx) []Event { return c.db.Declined(tx) }

// Snapshot is the block after which the newest snapshot's state is, of those that Open used or that are durable since; the zero Tip if there is none.
func (c *Chain[S]) Snapshot(tx *stm.Tx) chain.Tip { return c.db.Snapshot(tx) }

// OpenSnapshot is the newest snapshot of a block that no rollback passes and on which at least depth blocks of the selection stand, with the first depth
// of them: what a fresh node can [Begin] with. ErrNotFound if there is none. Its State reads the store, and fails once newer snapshots have taken
// its place: SnapshotEvery blocks later at the earliest. With Config.States, State is an io.Closer
// that stays readable until the caller closes it. The call then waits for one pass over the state, which goes on if
// ctx ends. A state whose pass has taken 5 s or more is preferred to newer ones for some minutes.
func (c *Chain[S]) OpenSnapshot(ctx context.Context, depth int) (s chain.Snapshot, err error) {
	return c.db.OpenSnapshot(ctx, depth)
}

// Finalized returns the newest block that cannot be rolled back: the last one given to
// [Chain.Finalize], or without Config.ExternalFinality the anchor of the selection.
func (c *Chain[S]) Finalized(tx *stm.Tx) chain.Tip { return c.db.Finalized(tx) }

// Prefer selects a branch whatever Config.Order says, even a shorter one. The blocks are consecutive
// and follow the finalized block or a known descendant of it. An empty branch selects the finalized
// block, and blocks more than K above that are left out. The choice holds until the next one, or
// until AddBlock brings a better chain.
//
// The errors are [ErrConflict], an *InvalidError, [ErrLimit] if the whole branch would be left out or
// the ledger halts, [ErrClosed] and that of ctx. A refusal leaves the selection as it was, unless the
// branch exceeds the volatile part and was selected in steps.
func (c *Chain[S]) Prefer(ctx context.Context, branch []chain.Block) error {
	return c.db.Prefer(ctx, branch)
}

// Finalize forbids, as durably as Config.Durability says, any rollback of b. If b is not selected, it
// first switches to the best chain through b, whose parent must be known. A block that is final
// already changes nothing. The errors are those of [Chain.Prefer], with [ErrLimit] for a block more
// than K above the finalized one.
func (c *Chain[S]) Finalize(ctx context.Context, b chain.Block) error { return c.db.Finalize(ctx, b) }

// NewFollower opens a follower; ErrLimit if FollowersMax are open. Close it.
func (c *Chain[S]) NewFollower(ctx context.Context) (*Follower, error) { return c.db.NewFollower(ctx) }

// Base returns the oldest block that is stored now, or the genesis. Config.Retain moves it. It moves
// after the store has accepted the deletion, so no later batch survives a crash that brings the blocks back.
// Reads of those blocks fail with ErrNotFound from the moment the deletion begins.
func (c *Chain[S]) Base(tx *stm.Tx) chain.Tip { return c.db.Base(tx) }

// AddBlock hands in a block. It checks body and header on the caller's task, refuses a block known to be invalid, and waits while the queue is
// full. A block that is already known is not queued: its promise is fulfilled at once, with where the block stands.
//
// Errors: an *InvalidError, or that of ctx, or ErrClosed; then the block was not taken. Once it is taken, the end of ctx changes nothing.
func (c *Chain[S]) AddBlock(ctx context.Context, b chain.Block) (*Added, error) {
	return c.db.AddBlock(ctx, b)
}

// Block is a block of the selection, however old, or of the volatile part. ErrNotFound if it is neither, or not any more.
func (c *Chain[S]) Block(ctx context.Context, p chain.Point) (chain.Block, error) {
	return c.db.Block(ctx, p)
}

// At is the header of the selection with a number, however old: a look-up in memory or one read of the store. ErrNotFound for 0, which is the
// genesis, for numbers after the tip, and for those before the oldest block that is stored. Of two calls the selection may have moved between, so headers of neighbouring numbers need not link.
func (c *Chain[S]) At(ctx context.Context, n chain.BlockNo) (*chain.Header, error) {
	return c.db.At(ctx, n)
}

// Range iterates over the blocks from one point to another, both included: a piece of one chain, oldest first, selected or not. The piece is
// fixed when the iteration starts. An error is the last pair:
//
//   - ErrNotFound as the first pair: the points are not ends of a chain that is here;
//   - ErrNotFound later: the selection has moved, and the volatile part had no room for what it left;
//   - ErrLimit: more than RangeMax blocks;
//   - that of ctx, of the store, or a *CorruptError.
func (c *Chain[S]) Range(ctx context.Context, from, to chain.Point) iter.Seq2[chain.Block, error] {
	return c.db.Range(ctx, from, to)
}

// BlockAt returns the selection's block with a number. Its errors are those of [Chain.At].
func (c *Chain[S]) BlockAt(ctx context.Context, n chain.BlockNo) (chain.Block, error) {
	return c.db.BlockAt(ctx, n)
}

// SnapshotEvery returns Config.SnapshotEvery, or its default.
func (c *Chain[S]) SnapshotEvery() int { return c.db.SnapshotEvery() }

// Selection is the best valid chain: its last K headers at most, and the ledger's states after each of them. An immutable value.
type Selection[S any] struct {
	Fragment chain.Fragment
	State    S // the ledger's, after the tip

	history erasedSelection // nil in the zero value
}

// Tip returns the last block of the selection.
func (s Selection[S]) Tip() chain.Tip { return s.Fragment.Tip() }

// StateAt is the ledger's state after a block of the fragment or its anchor; false if p is neither, or if Open has gone on from a snapshot of a later block.
func (s Selection[S]) StateAt(p chain.Point) (S, bool) {
	state, ok := stateAt(s.history, p)
	return erase.To[S](state), ok
}

// Lookup returns the block with a hash, if it is in the fragment or is its anchor.
func (s Selection[S]) Lookup(hash chain.Hash) (chain.Tip, bool) {
	if s.history == nil {
		return chain.Tip{}, false
	}
	return s.history.Lookup(hash)
}
