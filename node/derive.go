package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/stm"
)

const (
	// derivedBytesMax bounds the transactions of a derived block, and leaves room for what Ledger.Body
	// adds. It determines what nodes compute, so it is no option and must never change.
	derivedBytesMax = chain.BodyBytesMax * 3 / 4

	proposableBytesMax = 8 * derivedBytesMax // covers the blocks that are in flight

	verifyMax = 256 // transactions in one call of VerifyBatch, as in the mempool
)

// Proposable is a pending transaction, for an engine that orders transactions and not blocks.
type Proposable struct {
	ID   chain.Hash
	Raw  []byte // must not be changed
	Part string // the first of its mempool.Traits.Parts, such as the sender; may be empty
}

// Proposable returns the best pending transactions, in an order that is valid on the tip, and
// Config.BodyBytesMax.
func (t *Tree) Proposable(ctx context.Context) (txs []Proposable, room int, _ error) {
	return t.impl.proposable(ctx)
}

// Derive returns the child of the tip that holds these transactions, and adds it. It leaves out
// those that are malformed, repeated or invalid in their place, and those beyond 768 KiB. All nodes
// with this tip derive the same block, whatever their pools and options. The error is [ErrNotNext]
// unless the slot is after the tip's. A node with a key counts the block as forged.
func (t *Tree) Derive(ctx context.Context, slot chain.Slot, txs [][]byte) (chain.Block, error) {
	return t.impl.derive(ctx, slot, txs)
}

func (o *ordered[S, X]) proposable(ctx context.Context) (txs []Proposable, room int, _ error) {
	b, err := stm.Query(ctx, func(tx *stm.Tx) *builder[S, X] { return o.builder(tx, 0) })
	if err != nil {
		return nil, 0, err
	}
	describer, described := o.cfg.Ledger.(mempool.Describer[X])
	for _, e := range b.pool.FitEntries(b.on.tip, b.on.state, proposableBytesMax) {
		p := Proposable{ID: e.ID, Raw: e.Raw}
		if described {
			if parts := describer.Traits(e.X).Parts; len(parts) > 0 {
				p.Part = parts[0]
			}
		}
		txs = append(txs, p)
	}
	return txs, o.cfg.BodyBytesMax, nil
}

func (o *ordered[S, X]) derive(ctx context.Context, slot chain.Slot, txs [][]byte) (chain.Block, error) {
	b, err := stm.Query(ctx, func(tx *stm.Tx) *builder[S, X] { return o.builder(tx, slot) })
	if err != nil {
		return chain.Block{}, err
	}
	if slot <= b.on.tip.Point.Slot {
		return chain.Block{}, fmt.Errorf("%w: slot %d after %v", ErrNotNext, slot, b.on.tip)
	}
	d := b.buildFrom(b.admissible(txs))
	if err := o.settle(ctx, d); err != nil {
		return chain.Block{}, err
	}
	if d.block.Header == nil {
		return chain.Block{}, fmt.Errorf("node: the ledger accepts no block after %v, not even an empty one: %w", b.on.tip, d.err)
	}
	block, err := o.sealed(ctx, b, d.block)
	if err != nil || o.cfg.Engine.Key.IsZero() {
		return block, err
	}
	return block, o.remember(ctx, block.Header)
}

// admissible returns the transactions that are valid in this order and fit. The pool only saves
// parsing them, and thus checking their signatures, a second time.
func (b *builder[S, X]) admissible(txs [][]byte) (entries []mempool.Entry[X]) {
	parsed, taken := make(map[chain.Hash]X, b.pool.Len), map[chain.Hash]bool{}
	for e := range b.pool.All() {
		parsed[e.ID] = e.X
	}
	state, room := b.on.state, derivedBytesMax
	var ids []chain.Hash
	for i, raw := range txs {
		if i%verifyMax == 0 {
			ids = b.verifyUnknown(txs[i:min(i+verifyMax, len(txs))], parsed, room)
		}
		id := ids[i%verifyMax]
		if taken[id] || len(raw) > room {
			continue
		}
		if _, known := parsed[id]; !known {
			x, err := b.cfg.Ledger.Parse(raw)
			if err != nil {
				continue
			}
			parsed[id] = x
		}
		if next, err := b.check(state, parsed[id]); err == nil {
			entries = append(entries, mempool.Entry[X]{ID: id, Raw: raw, X: parsed[id]})
			state, room, taken[id] = next, room-len(raw), true
		}
	}
	return entries
}

// verifyUnknown shows a mempool.BatchVerifier the transactions that consensus has delivered before
// gossip did, as far as they fit into room. It returns the IDs of all.
func (b *builder[S, X]) verifyUnknown(txs [][]byte, parsed map[chain.Hash]X, room int) []chain.Hash {
	var unknown [][]byte
	ids := make([]chain.Hash, len(txs))
	for i, raw := range txs {
		ids[i] = chain.HashOf(raw)
		if _, known := parsed[ids[i]]; !known && len(raw) <= room && !slices.Contains(ids[:i], ids[i]) {
			unknown, room = append(unknown, raw), room-len(raw)
		}
	}
	if verifier, ok := b.cfg.Ledger.(mempool.BatchVerifier); ok && len(unknown) > 1 {
		verifier.VerifyBatch(unknown)
	}
	return ids
}

func (plainTree) proposable(context.Context) ([]Proposable, int, error) {
	return nil, 0, errors.ErrUnsupported
}

func (plainTree) derive(context.Context, chain.Slot, [][]byte) (chain.Block, error) {
	return chain.Block{}, errors.ErrUnsupported
}
