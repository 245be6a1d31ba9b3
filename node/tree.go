package node

import (
	"context"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

// Tree is a node as its [Engine] sees it: the chain, and the undecided blocks on its tip. It is
// safe for concurrent use. Engines with Forks use Body and Submit, from one task; the others use
// MakeOn, Add, and Append or Finalize.
//
// With Engine.ExternalFinality, Append and Finalize take the child of the finalized block, selected
// or not, and every selected block from the finalized one on can be a parent. Without Forks, Tip and
// Block then end at the finalized block.
type Tree struct {
	Chain
	impl   treeImpl
	trace  Tracers
	health *health.Monitor
	k      int
}

// treeImpl is a nodeTree or a plainTree.
type treeImpl interface {
	treePool
	makeOn(ctx context.Context, parent chain.Hash, slot chain.Slot) (chain.Block, error)
	derive(ctx context.Context, slot chain.Slot, txs [][]byte) (chain.Block, error)
	proposable(ctx context.Context) ([]Proposable, int, error)
	add(ctx context.Context, b chain.Block) error
	has(ctx context.Context, block chain.Hash) bool
	body(tx *stm.Tx, slot chain.Slot) func() []byte
	submit(ctx context.Context, b chain.Block) error
	epochAt(tx *stm.Tx, slot chain.Slot) ledger.Epoch
	fragment(tx *stm.Tx) chain.Fragment
	allCandidates(tx *stm.Tx) []Candidate
	base(tx *stm.Tx) chain.Tip
	ClockOffset(tx *stm.Tx) time.Duration
	peerClocks(tx *stm.Tx) []time.Duration
	trustsTime(tx *stm.Tx, offset time.Duration) bool
	warn(ctx context.Context, topic string, e PeerEvent)
	finalize(ctx context.Context, b chain.Block, proof []byte) ([]ledger.Validator, error)
	Transition(ctx context.Context, after chain.BlockNo) (light.Certificate, error)
	proveTransition(ctx context.Context, height chain.BlockNo, proof []byte) error
	checkpoint() (light.Certificate, error)
	retention() int
	Finalized(tx *stm.Tx) chain.Tip
	prefer(ctx context.Context, branch []chain.Block) error
	validatorChange(ctx context.Context, h *chain.Header) (chain.Hash, error)
	forcedThrough(tx *stm.Tx) chain.BlockNo
}

// MakeOn is like Make, on the tip or on a block that was added. It also adds the new block, unless
// the ledger refuses it. The error is [ErrNotNext] if the parent is unknown or not before the slot.
// After ledger.ErrHalt the engine should propose nothing, and go on.
func (t *Tree) MakeOn(ctx context.Context, parent chain.Hash, slot chain.Slot) (chain.Block, error) {
	return t.impl.makeOn(ctx, parent, slot)
}

// Add validates an undecided block, without regard to the clock, and keeps its state in memory:
// children can follow, and Append does not execute it again. The newest 64 states are kept, and
// Append drops those that conflict with its block. The error is [ErrNotNext] or the ledger's. One
// that wraps ledger.ErrLocal is no verdict, and stops the node.
func (t *Tree) Add(ctx context.Context, b chain.Block) error { return t.impl.add(ctx, b) }

// Has reports whether a block can be the parent in MakeOn and Add.
func (t *Tree) Has(ctx context.Context, block chain.Hash) bool { return t.impl.has(ctx, block) }

// Body reads the tip and the mempool in tx. Call the result outside of tx for the body of a block
// on that tip. It retries while most peers have pruned the blocks after that tip, or Forks.GuardSync
// holds them back.
func (t *Tree) Body(tx *stm.Tx, slot chain.Slot) func() []byte { return t.impl.body(tx, slot) }

// Submit hands a block that this node has signed to chain selection. Losing to another block is no
// error. After chainsel.ErrInvalid the engine should go on: Body then leaves out the cause.
func (t *Tree) Submit(ctx context.Context, b chain.Block) error { return t.impl.submit(ctx, b) }

// EpochAt returns the epoch of a slot directly after the tip. An earlier slot counts as the tip's.
func (t *Tree) EpochAt(tx *stm.Tx, slot chain.Slot) ledger.Epoch { return t.impl.epochAt(tx, slot) }

// Headers returns the newest K headers of the chain.
func (t *Tree) Headers(tx *stm.Tx) chain.Fragment { return t.impl.fragment(tx) }

// K returns Config.K. With Engine.ExternalFinality the tip is at most so many blocks above the final one.
func (t *Tree) K() int { return t.k }

// Candidates returns the chains of the peers that the node follows by chain-sync.
func (t *Tree) Candidates(tx *stm.Tx) []Candidate { return t.impl.allCandidates(tx) }

// Base returns the oldest block that is stored, or the genesis.
func (t *Tree) Base(tx *stm.Tx) chain.Tip { return t.impl.base(tx) }

// ClockOffset is [Node.ClockOffset].
func (t *Tree) ClockOffset(tx *stm.Tx) time.Duration { return t.impl.ClockOffset(tx) }

// Warn emits an event, at most once a minute for each kind.
func (t *Tree) Warn(ctx context.Context, e PeerEvent) { t.impl.warn(ctx, "engine "+e.Kind.String(), e) }

// Health is [Node.Health]. An engine reports there why it does not vote.
func (t *Tree) Health() *health.Monitor { return t.health }

// Events returns the node's Tracers.Consensus.
func (t *Tree) Events() trace.Tracer[host.Event] { return t.trace.Consensus }

// ForgerEvents returns the node's Tracers.Forger.
func (t *Tree) ForgerEvents() trace.Tracer[leaderschedule.Event] { return t.trace.Forger }

// Finalize is Append for an engine with stake. If the block changes the validator set, it stores the
// proof and returns the new set, also when the block is in the chain already.
func (t *Tree) Finalize(ctx context.Context, b chain.Block, proof []byte) ([]ledger.Validator, error) {
	return t.impl.finalize(ctx, b, proof)
}

// Finalized is [Node.Finalized].
func (t *Tree) Finalized(tx *stm.Tx) chain.Tip { return t.impl.Finalized(tx) }

// Prefer moves the node's tip to the end of a branch after the finalized block, as
// chainsel.Chain.Prefer does. It needs Engine.ExternalFinality.
func (t *Tree) Prefer(ctx context.Context, branch []chain.Block) error {
	return t.impl.prefer(ctx, branch)
}

// ValidatorChange returns the ledger.Epoch.SetHash of the validators after a block, or zero if they
// are its parent's. The error is [ErrNotNext] unless Has holds for both.
func (t *Tree) ValidatorChange(ctx context.Context, h *chain.Header) (chain.Hash, error) {
	return t.impl.validatorChange(ctx, h)
}

// ForcedThrough returns the selected block that a [ForcingLedger] makes final without votes, or 0.
func (t *Tree) ForcedThrough(tx *stm.Tx) chain.BlockNo { return t.impl.forcedThrough(tx) }

// Transition is [Node.Transition].
func (t *Tree) Transition(ctx context.Context, after chain.BlockNo) (light.Certificate, error) {
	return t.impl.Transition(ctx, after)
}

// ProveTransition adds the proof to a transition that Finalize has stored without one. Call it before
// Finality.Height reaches that height. The error is light.ErrNotFound if the block is no transition.
func (t *Tree) ProveTransition(ctx context.Context, height chain.BlockNo, proof []byte) error {
	return t.impl.proveTransition(ctx, height, proof)
}

// Checkpoint returns the certificate of the block of the last state sync, or light.ErrNotFound.
func (t *Tree) Checkpoint() (light.Certificate, error) { return t.impl.checkpoint() }

// Retention returns for how many of the newest blocks the engine should keep proofs; 0 means all.
// For large states, see Finality.KeepsFromBase.
func (t *Tree) Retention() int { return t.impl.retention() }
