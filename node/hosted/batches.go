package hosted

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/inflight"
	"github.com/synodkit/synod/stm"
)

// batch is the payload of a protocol with Traits.Merges. It is stored as a sequence of CBOR items.
type batch struct {
	slot chain.Slot // in which it was made
	txs  [][]byte
}

const (
	itemHeadBytes = 9       // at most, of the slot and of each transaction
	batchTxsMax   = 1 << 14 // bounds what a batch of tiny items costs to decode
)

func (b batch) encode() []byte {
	raw := cbor.AppendUint(nil, uint64(b.slot))
	for _, tx := range b.txs {
		raw = cbor.AppendBytes(raw, tx)
	}
	return raw
}

func decodeBatch(raw []byte, txsMax int) (batch, error) {
	r := cbor.NewReader("batch", raw)
	b := batch{slot: chain.Slot(r.Uint(math.MaxInt64))}
	for r.Err() == nil && len(r.Rest()) > 0 {
		if b.txs = append(b.txs, r.Bytes(chain.BodyBytesMax)); len(b.txs) > txsMax {
			return batch{}, fmt.Errorf("hosted: a batch has more than %d transactions", txsMax)
		}
	}
	return b, r.Err()
}

// batchApp is the chain as the application of a protocol with Traits.Merges. Validators propose
// transactions, and every node derives one block from each decision.
type batchApp struct {
	*app
	bySlot bool // Traits.MergesBySlot

	// These belong to the host's application task.
	planner inflight.Planner
	slots   batchClock
	fresh   []byte // the batch of the last Prepare, until the host has had it validated
	authors []int  // of the last merged batches
}

var (
	_ host.AuthorMerger = (*batchApp)(nil)
	_ host.SlotMerger   = (*batchApp)(nil)
)

func (*batchApp) BatchSlot(payload []byte) uint64 {
	r := cbor.NewReader("batch", payload)
	return r.Uint(math.MaxInt64)
}

// Validate checks only the form, because all nodes must come to the same verdict whatever their tips.
// A batch from the future waits, so that no validator can move the time of blocks ahead.
func (a *batchApp) Validate(ctx context.Context, _ uint64, payload []byte) error {
	b, err := decodeBatch(payload, batchTxsMax)
	if err != nil {
		return err
	}
	if bytes.Equal(payload, a.fresh) {
		a.fresh = nil
		return a.checkOwnTime(ctx, b.slot)
	}
	now, err := stm.Query(ctx, a.now)
	if err != nil {
		return err
	}
	if b.slot > a.Genesis.SlotAt(now.Add(clockTolerance)) {
		a.warnTime(ctx, fmt.Errorf("hosted: a batch of slot %d came in slot %d: its maker's clock is fast, or ours is slow", b.slot, a.Genesis.SlotAt(now)))
		return &host.Later{Wait: clockTolerance}
	}
	if err := a.checkStaleBatch(ctx, b, payload); err != nil {
		return err
	}
	a.slots.see(b.slot)
	for _, tx := range b.txs {
		a.planner.Seen(chain.HashOf(tx))
	}
	return nil
}

// MergeByAuthor returns one batch with all transactions and the latest slot.
func (a *batchApp) MergeByAuthor(_ context.Context, payloads [][]byte, authors []int) ([]byte, error) {
	var merged batch
	var owners []int
	for i, payload := range payloads {
		if b, err := decodeBatch(payload, batchTxsMax); err == nil {
			merged = batch{max(merged.slot, b.slot), append(merged.txs, b.txs...)}
			owners = append(owners, slices.Repeat(authors[i:i+1], len(b.txs))...)
		}
	}
	merged.txs, a.authors = sharesFirst(merged.txs, owners), authors
	return merged.encode(), nil
}

func (a *batchApp) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	block, err := a.Payload(ctx, d.Height) // a crash can leave the chain ahead of the decision log
	if block == nil && err == nil {
		block, err = a.derive(ctx, d.Payload)
	}
	if err != nil {
		return consensus.Outcome{}, fmt.Errorf("hosted: deriving block %d: %w", d.Height, err)
	}
	outcome, err := a.app.Apply(ctx, consensus.Decided{Height: d.Height, Payload: block})
	if outcome.Members != nil { // the host discards the undecided batches
		a.planner.Discarded()
		a.slots.served = false
	}
	if outcome.Members != nil && err == nil {
		err = a.proofs.awaitChange(ctx, chain.BlockNo(d.Height))
	}
	return outcome, err
}

// derive returns the encoded block of a merged batch. Any validator can begin a round, so it waits
// for a slot that is ahead: otherwise a hasty one could use up slots faster than they pass.
func (a *batchApp) derive(ctx context.Context, payload []byte) ([]byte, error) {
	merged, err := decodeBatch(payload, math.MaxInt)
	if err != nil {
		return nil, err
	}
	limit := env.Now(ctx).Add(a.Genesis.SlotLength) // a slow clock must not hold up this task
	slot, err := stm.Query(ctx, func(tx *stm.Tx) chain.Slot {
		next := a.tip(tx).Point.Slot + 1
		tx.Check(a.reached(tx, a.Genesis.SlotStart(next)) || env.Reached(tx, limit))
		if rules := a.replica.Rules(tx); !a.bySlot || rules == nil || rules.Running == 0 {
			a.head.Set(tx, a.Genesis.SlotAt(a.now(tx))) // any round can make a block, so the next waits for a slot
		}
		return max(merged.slot, next)
	})
	if err != nil {
		return nil, err
	}
	if err := a.noteDecision(ctx, slot, merged.txs); err != nil {
		return nil, err
	}
	b, err := a.chain.Derive(ctx, slot, merged.txs)
	if err != nil {
		return nil, err
	}
	a.last, a.raw = b, b.Bytes()
	return a.raw, nil
}
