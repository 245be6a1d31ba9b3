package blockapp

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/stale"
	"github.com/synodkit/synod/stm"
)

// Chain is a final chain, with the states of the undecided blocks that follow it. Any task may call Tip,
// Block and RunMax. Only the host's application task calls the other methods.
type Chain interface {
	Tip(tx *stm.Tx) chain.Tip
	// Block returns a final block, or chainsel.ErrNotFound.
	Block(ctx context.Context, n chain.BlockNo) (chain.Block, error)
	// Has reports whether the state after a block is known.
	Has(ctx context.Context, block chain.Hash) bool
	// Add executes a child of such a block, and keeps its state.
	Add(ctx context.Context, b chain.Block) error
	// MakeOn returns a child of such a block, with pending transactions.
	MakeOn(ctx context.Context, parent chain.Hash, slot chain.Slot) (chain.Block, error)
	// Finalize makes a block final, unless it is. It returns the next members if the block changes them.
	Finalize(ctx context.Context, b chain.Block, proof []byte) ([]consensus.Member, error)
	// RunMax returns how many blocks Extend takes at most.
	RunMax() int
	// Extend makes descendants of the tip final with few moves, and returns how many. It stops before a
	// block that needs Finalize, as an invalid one does.
	Extend(ctx context.Context, blocks []chain.Block) (int, error)
	// Warn tells the operator that a proposal's time disagrees with the clock.
	Warn(ctx context.Context, err error)
}

// Config is what an App needs beside its chain and its clock.
type Config struct {
	Timeout    time.Duration // of a first round
	Forks      bool          // the chain selects undecided blocks, and those of other branches may come at any age
	ErrNotNext error         // is wrapped in the refusal of a block with the wrong parent
}

// App is a chain as the application of a BFT protocol.
type App struct {
	Replica *host.Replica // must be set before it runs
	Applied chain.Tip     // the last block applied since the start; belongs to the host's application task

	config Config
	chain  Chain
	clock  *Clock
	stale  *stale.Proposals
	head   *stm.Var[chain.Slot] // the newest slot of a block that a chained protocol may build on

	// These belong to the host's application task.
	made chain.Tip   // the last block that this node has prepared
	last chain.Block // the last one decoded, which usually is the next to be applied
	raw  []byte      // its encoding
}

var _ interface {
	consensus.App
	host.Speculator
	host.Archive
	host.Persistent
} = (*App)(nil)

// New returns the application of a chain. It calls none of the chain's methods.
func New(c Chain, clock *Clock, proposals *stale.Proposals, config Config) *App {
	return &App{config: config, chain: c, clock: clock, stale: proposals, head: stm.NewVar(chain.Slot(0)).Label("blockapp.head")}
}

// NextBlockAt returns when the next block may be made. The interval runs from the newest block that the
// protocol may build on, even if that is undecided.
func (a *App) NextBlockAt(tx *stm.Tx) time.Time {
	return a.clock.Earliest(max(a.chain.Tip(tx).Point.Slot, a.head.Get(tx)))
}

// UseUpSlot puts NextBlockAt off as a block of the present slot would.
func (a *App) UseUpSlot(tx *stm.Tx) { a.head.Set(tx, a.clock.genesis.SlotAt(a.clock.Now(tx))) }

// Encode returns the payload of a block, and caches the block for Decode.
func (a *App) Encode(b chain.Block) []byte {
	a.last, a.raw = b, b.Bytes()
	return a.raw
}

// Decode is like BlockOf, and caches the last block.
func (a *App) Decode(payload []byte) (chain.Block, error) {
	if a.raw != nil && bytes.Equal(payload, a.raw) {
		return a.last, nil
	}
	b, err := BlockOf(payload)
	if err == nil {
		a.last, a.raw = b, payload
	}
	return b, err
}

// parent returns the last of the undecided ancestors, or the tip. It executes those that the node
// has no state for.
func (a *App) parent(ctx context.Context, pending [][]byte) (chain.Tip, error) {
	last, err := stm.Query(ctx, a.chain.Tip)
	if err != nil {
		return last, err
	}
	// Find the newest ancestor with a state. Those before it need no execution.
	known := len(pending)
	for ; known > 0; known-- {
		if h, err := HeaderOf(pending[known-1]); err == nil && a.chain.Has(ctx, h.Hash()) {
			last = h.Tip()
			break
		}
	}
	for _, payload := range pending[known:] {
		b, err := a.Decode(payload)
		if err == nil {
			err = a.Execute(ctx, last, b)
		}
		if err != nil {
			return last, err
		}
		last = b.Header.Tip()
	}
	return last, nil
}

// Execute executes a block and keeps its state. A failure of this node wraps host.ErrLocal, so that the
// host does not take it for a verdict on the block.
func (a *App) Execute(ctx context.Context, parent chain.Tip, b chain.Block) error {
	// The node accepts a child of any block that it has executed, but the protocol has chosen the parent
	// (TestProposalMustFollowItsAncestorsAndNotBeAhead).
	if b.Header.Prev() != parent.Point.Hash {
		return fmt.Errorf("%w: %v after %v", a.config.ErrNotNext, b.Header, parent)
	}
	err := a.chain.Add(ctx, b)
	if errors.Is(err, ledger.ErrLocal) {
		err = fmt.Errorf("%w: %w", host.ErrLocal, err)
	}
	return err
}

// Prepare returns an encoded block on the tip.
func (a *App) Prepare(ctx context.Context, height uint64, _ int) ([]byte, error) {
	return a.prepare(ctx, height, nil)
}

// PrepareOn implements host.Speculator.
func (a *App) PrepareOn(ctx context.Context, pending [][]byte, _ int) ([]byte, error) {
	payload, err := a.prepare(ctx, a.heightAfter(ctx, pending), pending)
	if err != nil || payload == nil {
		return nil, err
	}
	return payload, a.raiseHead(ctx, payload)
}

// heightAfter returns the height of the child of the undecided ancestors.
func (a *App) heightAfter(ctx context.Context, pending [][]byte) uint64 {
	applied := stm.Peek(ctx, a.Replica.Height)
	return max(applied, uint64(a.Applied.BlockNo)) + uint64(len(pending)) + 1
}

// prepare makes a block. A crash can leave the chain ahead of the decision log: the block that is
// there was decided, and is the only one to propose or accept.
func (a *App) prepare(ctx context.Context, height uint64, pending [][]byte) ([]byte, error) {
	if decided, err := a.Payload(ctx, height); decided != nil || err != nil {
		return decided, err
	}
	parent, err := a.parent(ctx, pending)
	switch {
	case errors.Is(err, host.ErrLocal):
		return nil, err
	case errors.Is(err, ledger.ErrHalt): // a halted node keeps running, and proposes nothing
		return nil, &host.Later{Wait: a.config.Timeout}
	case err != nil: // the round is lost; Apply reports the divergence if the ancestor is decided
		return nil, ctx.Err()
	}
	slot, err := a.awaitSlotAfter(ctx, parent.Point.Slot)
	if err != nil {
		return nil, err
	}
	b, err := a.chain.MakeOn(ctx, parent.Point.Hash, slot)
	if errors.Is(err, ledger.ErrHalt) {
		return nil, &host.Later{Wait: a.config.Timeout}
	}
	if err != nil {
		return nil, err
	}
	a.made = b.Header.Tip()
	return a.Encode(b), nil
}

// awaitSlotAfter waits until the interval after a parent's slot is over, and returns the slot for its
// child. The wait has a limit, because a slow clock must not hold up the host's application task.
func (a *App) awaitSlotAfter(ctx context.Context, parent chain.Slot) (chain.Slot, error) {
	limit := env.Now(ctx).Add(min(a.clock.interval, a.config.Timeout/2))
	return stm.Query(ctx, func(tx *stm.Tx) chain.Slot {
		tx.Check(a.clock.Reached(tx, a.clock.Earliest(parent)) || env.Reached(tx, limit))
		return a.clock.SlotAfter(tx, parent)
	})
}

// Validate judges a proposed child of the tip.
func (a *App) Validate(ctx context.Context, height uint64, payload []byte) error {
	return a.validate(ctx, height, nil, payload)
}

// ValidateOn implements host.Speculator.
func (a *App) ValidateOn(ctx context.Context, pending [][]byte, payload []byte) error {
	height := a.heightAfter(ctx, pending)
	if err := a.validate(ctx, height, pending, payload); err != nil {
		return err
	}
	a.stale.Accepted(ctx, height)
	return a.raiseHead(ctx, payload)
}

// validate returns nil if this node may vote for a block after the undecided ancestors. It returns a
// *host.Later for a block from the future, and for a while also for a stale one.
func (a *App) validate(ctx context.Context, height uint64, pending [][]byte, payload []byte) error {
	// As in prepare, the chain may have this height already
	// (TestChainThatIsAheadOfConsensusAcceptsOnlyItsOwnBlock).
	switch decided, err := a.Payload(ctx, height); {
	case err != nil:
		return fmt.Errorf("%w: %w", host.ErrLocal, err)
	case decided != nil && !bytes.Equal(decided, payload):
		return fmt.Errorf("%w: height %d has another block", a.config.ErrNotNext, height)
	case decided != nil:
		return nil
	}
	parent, err := a.parent(ctx, pending)
	if err != nil {
		return err
	}
	b, err := a.Decode(payload)
	if err != nil {
		return err
	}
	// An own block from the future is not put off but refused, by CheckOwnTime, so that the host has
	// another one made.
	own := b.Header.Tip() == a.made
	if !own {
		if err := a.checkAhead(ctx, b.Header); err != nil {
			return err
		}
	}
	if err := a.Execute(ctx, parent, b); err != nil {
		return err
	}
	switch {
	case !own:
		return a.checkStale(ctx, b.Header.Tip(), a.config.Timeout+ClockTolerance)
	case b.Header.Slot() == parent.Point.Slot+1: // no block could be earlier
		return nil
	}
	return a.clock.CheckOwnTime(ctx, b.Header.Slot())
}

// raiseHead notes the slot of a block that the protocol may build on. It counts at most as the next
// slot, so that a block from the future does not put off work until then.
func (a *App) raiseHead(ctx context.Context, payload []byte) error {
	h, err := HeaderOf(payload)
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		newest := max(a.head.Get(tx), h.Slot())
		nextSlot := a.clock.genesis.SlotAt(a.clock.Now(tx)) + 1
		a.head.Set(tx, min(newest, nextSlot))
		return nil
	})
}

// Apply makes a decided block final. The outcome's state is the block's hash, and it has members only
// if the block changes the validators.
func (a *App) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	b, err := a.Decode(d.Payload)
	if err != nil {
		return consensus.Outcome{}, fmt.Errorf("consensus: decided height %d: %w", d.Height, err)
	}
	next, err := a.chain.Finalize(ctx, b, d.Proof)
	a.Applied = b.Header.Tip()
	a.stale.Decided(ctx, d.Height)
	return consensus.Outcome{State: SnapshotOf(a.Applied).State, Members: next}, err
}

// SnapshotOf names a block, whose state the node keeps itself.
func SnapshotOf(t chain.Tip) consensus.Snapshot {
	return consensus.Snapshot{Height: uint64(t.BlockNo), State: t.Point.Hash[:]}
}

// Snapshot names the last block that was applied since the start, or else the tip.
func (a *App) Snapshot(ctx context.Context) (consensus.Snapshot, error) {
	tip, err := stm.Query(ctx, a.chain.Tip)
	return SnapshotOf(cmp.Or(a.Applied, tip)), err
}

// Restore only checks that the chain has reached a snapshot, which holds no state to restore from.
func (a *App) Restore(ctx context.Context, s consensus.Snapshot) error {
	height, err := a.AppliedHeight(ctx)
	if err == nil && height < s.Height {
		err = fmt.Errorf("consensus: the chain ends at block %d, but consensus is at %d: the store has lost data", height, s.Height)
	}
	return err
}

// AppliedHeight implements host.Persistent.
func (a *App) AppliedHeight(ctx context.Context) (uint64, error) {
	tip, err := stm.Query(ctx, a.chain.Tip)
	return uint64(tip.BlockNo), err
}

// Payload returns the encoded final block at a height, or nil if the chain does not store one.
func (a *App) Payload(ctx context.Context, height uint64) ([]byte, error) {
	switch b, err := a.chain.Block(ctx, chain.BlockNo(height)); {
	case errors.Is(err, chainsel.ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, err
	default:
		return b.Bytes(), nil
	}
}
