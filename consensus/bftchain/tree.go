package bftchain

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/blockrun"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

// undecidedMax bounds the states that a long stall leaves behind. Those that are dropped and needed
// again are computed again.
const undecidedMax = 1024

// tree implements blockapp.Chain. The chain gets only decided blocks, so that readers never see another.
type tree struct {
	modules
	warnings  trace.Tracer[error]
	undecided map[chain.Hash]position // belongs to the host's application task
}

func (t *tree) Tip(tx *stm.Tx) chain.Tip { return t.blocks.Tip(tx) }

func (t *tree) Block(ctx context.Context, n chain.BlockNo) (chain.Block, error) {
	return t.blocks.BlockAt(ctx, n)
}

func (t *tree) Warn(ctx context.Context, err error) { t.warnings.Emit(ctx, err) }

func (t *tree) Has(ctx context.Context, block chain.Hash) bool {
	_, err := t.find(ctx, block)
	return err == nil
}

func (t *tree) find(ctx context.Context, block chain.Hash) (position, error) {
	if at, found := t.undecided[block]; found {
		return at, nil
	}
	at := stm.Peek(ctx, t.final)
	if at.tip.Point.Hash != block {
		return position{}, fmt.Errorf("%w: %v is not the tip %v or a known descendant", chain.ErrNotNext, block, at.tip)
	}
	return at, nil
}

func (t *tree) Add(ctx context.Context, b chain.Block) error {
	if _, executed := t.undecided[b.Header.Hash()]; executed {
		return nil
	}
	parent, err := t.find(ctx, b.Header.Prev())
	if err != nil {
		return err
	}
	if _, err := chain.NewFragment(parent.tip).Append(b.Header); err != nil {
		return err
	}
	if proof := b.Header.Proof(); len(proof) > 0 { // nothing would check it
		return fmt.Errorf("bftchain: block %v has a proof of %d bytes in its header, want none", b.Header, len(proof))
	}
	state, err := t.apply(parent.state, b)
	if err != nil {
		return err
	}
	if len(t.undecided) >= undecidedMax {
		clear(t.undecided)
	}
	t.undecided[b.Header.Hash()] = position{b.Header.Tip(), state}
	return nil
}

func (t *tree) MakeOn(ctx context.Context, hash chain.Hash, slot chain.Slot) (chain.Block, error) {
	parent, err := t.find(ctx, hash)
	if err != nil {
		return chain.Block{}, err
	}
	txs, err := t.pick(ctx, parent, chain.BodyBytesMax, t.trialOn(parent, slot))
	if err != nil {
		return chain.Block{}, err
	}
	return t.child(parent.tip, slot, txs)
}

func (t *tree) child(parent chain.Tip, slot chain.Slot, txs [][]byte) (chain.Block, error) {
	body := t.body(txs)
	return chain.NewBlock(chain.NewHeader(chain.Fields{
		Slot: slot, BlockNo: parent.BlockNo + 1, Prev: parent.Point.Hash, BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
	}, nil), body)
}

func (t *tree) trialOn(parent position, slot chain.Slot) trial {
	return func(txs [][]byte) error {
		b, err := t.child(parent.tip, slot, txs)
		if err == nil {
			_, err = t.apply(parent.state, b)
		}
		return err
	}
}

// Finalize returns no members, since those of the genesis stay.
func (t *tree) Finalize(ctx context.Context, b chain.Block, _ []byte) ([]consensus.Member, error) {
	number := b.Header.BlockNo()
	t.forgetUpTo(number)
	if number <= stm.Peek(ctx, t.Tip).BlockNo { // a crash can leave the chain ahead of the decision log
		stored, err := t.Block(ctx, number)
		if err == nil && stored.Header.Hash() != b.Header.Hash() {
			err = fmt.Errorf("bftchain: block %v is decided, but the chain has %v: only the replica may add blocks", b.Header, stored.Header)
		}
		return nil, err
	}
	added, err := t.blocks.AddBlock(ctx, b)
	if err != nil {
		return nil, err
	}
	result, err := added.Wait(ctx)
	if err == nil && !result.Selected() {
		err = errors.Join(fmt.Errorf("bftchain: the chain has not taken the decided block %v: %v", b.Header, result.Verdict), result.Err)
	}
	return nil, err
}

// RunMax is no limit of its own: the pool reads the blocks that it has missed from the store, and the host
// ends a run at each snapshot, so no run reaches back to pruned blocks.
func (t *tree) RunMax() int { return blockrun.BlocksMax }

func (t *tree) Extend(ctx context.Context, blocks []chain.Block) (int, error) {
	taken, err := t.blocks.Extend(ctx, blocks)
	if taken > 0 {
		t.forgetUpTo(blocks[taken-1].Header.BlockNo())
	}
	return taken, err
}

// forgetUpTo drops the states of the undecided blocks up to a height.
func (t *tree) forgetUpTo(number chain.BlockNo) {
	maps.DeleteFunc(t.undecided, func(_ chain.Hash, at position) bool { return at.tip.BlockNo <= number })
}
