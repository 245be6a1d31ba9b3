package bftchain

import (
	"context"
	"fmt"
	"math"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/stm"
)

// batchApp is the application of a protocol with Traits.Merges. No validator knows which transactions will
// come before its own, so each proposes a batch, and every node derives one block from each decision.
type batchApp struct {
	*app
	genesis chain.Genesis
}

// Prepare returns an empty payload if nothing waits, which lets the protocol rest. It does not ask whether a
// block is due: a faulty validator can use up every slot with rounds of its own, and then none ever is.
func (a *batchApp) Prepare(ctx context.Context, _ uint64, bytesMax int) ([]byte, error) {
	if !stm.Peek(ctx, a.wantsBlock) {
		return nil, nil
	}
	parent := stm.Peek(ctx, a.tree.final)
	slot := stm.Peek(ctx, func(tx *stm.Tx) chain.Slot { return a.clock.SlotAfter(tx, parent.tip.Point.Slot) })
	txs, err := a.tree.pick(ctx, parent, chain.BodyBytesMax, a.tree.trialOn(parent, slot))
	if err != nil {
		return nil, err
	}
	// The batch states the present, since the others would put off the slot after a tip that is ahead.
	b, room := blockapp.Batch{Slot: a.genesis.SlotAt(env.Now(ctx))}, bytesMax-blockapp.ItemHeadBytes
	for _, tx := range txs[:min(len(txs), blockapp.BatchTxsMax)] {
		if room -= blockapp.ItemHeadBytes + len(tx); room < 0 {
			break
		}
		b.Txs = append(b.Txs, tx)
	}
	return b.Encode(), nil
}

// Validate checks only the form and the time, because all nodes must agree whatever their tips.
func (a *batchApp) Validate(ctx context.Context, _ uint64, payload []byte) error {
	if len(payload) == 0 {
		return nil
	}
	b, err := blockapp.DecodeBatch(payload, blockapp.BatchTxsMax)
	if err != nil {
		return err
	}
	return a.CheckBatchTime(ctx, b, payload)
}

func (a *batchApp) MergeByAuthor(_ context.Context, payloads [][]byte, authors []int) ([]byte, error) {
	return blockapp.Merge(payloads, authors).Encode(), nil
}

func (a *batchApp) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	block, err := a.Payload(ctx, d.Height) // a crash can leave the chain ahead of the decision log
	if block == nil && err == nil {
		block, err = a.derive(ctx, d.Payload)
	}
	if err != nil {
		return consensus.Outcome{}, fmt.Errorf("bftchain: deriving block %d: %w", d.Height, err)
	}
	return a.app.Apply(ctx, consensus.Decided{Height: d.Height, Payload: block})
}

// derive returns the encoded block of a merged batch. It depends only on that batch and on the tip.
func (a *batchApp) derive(ctx context.Context, payload []byte) ([]byte, error) {
	merged, err := blockapp.DecodeBatch(payload, math.MaxInt)
	if err != nil {
		return nil, err
	}
	parent := stm.Peek(ctx, a.tree.final)
	// Each decision takes a slot, so without this wait quick rounds would move the chain's time ahead.
	// It lasts for a slot at most, since a slow clock must not hold up the host's application task.
	next, limit := a.clock.Earliest(parent.tip.Point.Slot), env.Now(ctx).Add(a.genesis.SlotLength)
	if err := stm.Await(ctx, func(tx *stm.Tx) bool { return a.clock.Reached(tx, next) || env.Reached(tx, limit) }); err != nil {
		return nil, err
	}
	b, err := a.deriveOn(ctx, parent, merged)
	if err != nil {
		return nil, err
	}
	return a.Encode(b), nil
}

// deriveOn returns the child of a block for a merged batch.
func (a *batchApp) deriveOn(ctx context.Context, parent position, merged blockapp.Batch) (chain.Block, error) {
	stm.Commit(ctx, a.UseUpSlot)
	slot := max(merged.Slot, parent.tip.Point.Slot+1)
	txs, err := a.tree.sift(parent, merged.Txs, a.tree.trialOn(parent, slot))
	if err != nil {
		return chain.Block{}, err
	}
	return a.tree.child(parent.tip, slot, txs)
}

// BlockInRun implements blockrun.App. It derives the same block as Apply. It leaves a block whose slot has
// not begun to Apply, which waits for that.
func (a *batchApp) BlockInRun(ctx context.Context, earlier []chain.Block, d consensus.Decided) (chain.Block, []byte, error) {
	tip, next := a.ParentInRun(ctx, earlier, d.Height)
	begun := stm.Peek(ctx, func(tx *stm.Tx) bool { return a.clock.Reached(tx, a.clock.Earliest(tip.Point.Slot)) })
	merged, malformed := blockapp.DecodeBatch(d.Payload, math.MaxInt)
	parent, unknown := a.tree.find(ctx, tip.Point.Hash)
	if !next || !begun || malformed != nil || unknown != nil {
		return chain.Block{}, nil, nil
	}
	b, err := a.deriveOn(ctx, parent, merged)
	if err == nil {
		err = a.tree.Add(ctx, b) // the next block needs its state
	}
	if err != nil { // Apply meets the error again, and reports it
		return chain.Block{}, nil, nil
	}
	return b, blockapp.StateInRun(b), nil
}
