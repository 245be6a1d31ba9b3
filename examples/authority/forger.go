package authority

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	chainledger "github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

// Forge makes a block in each slot of a leader's key, until ctx ends. The tracer receives what became of each slot.
func (n *Node) Forge(ctx context.Context, key sign.PrivateKey, tracer trace.Tracer[leaderschedule.Event]) error {
	return (&forger{Node: n}).run(ctx, key, tracer)
}

// forger makes the blocks of one key. It belongs to one task.
type forger struct {
	*Node
	refused []mempool.Rejection // found while making the last body
}

func (n *forger) run(ctx context.Context, key sign.PrivateKey, tracer trace.Tracer[leaderschedule.Event]) error {
	signer, err := leaderschedule.OpenSigner(n.schedule, key, n.store)
	if err != nil {
		return err
	}
	return leaderschedule.Forger{Signer: signer, Tip: n.Chain.Tip, Body: n.body, Submit: n.submit, Tracer: tracer}.Run(ctx)
}

func (n *forger) body(tx *stm.Tx, slot chain.Slot, tip chain.Tip) func() []byte {
	tx.Check(!n.blocks.HoldsBack(tx))
	state, pending := n.Chain.Selection(tx).State, n.Pool.Snapshot(tx)
	return func() []byte {
		var fit []mempool.Entry[Payment]
		fit, n.refused = draft{n.ledger, slot, tip}.screen(state, pending.FitEntries(tip, state, paymentBytesMax))
		return encodeBody(fit)
	}
}

func (n *forger) submit(ctx context.Context, b chain.Block) error {
	if err := n.Pool.Reject(ctx, n.refused...); err != nil {
		return err
	}
	added, err := n.Chain.AddBlock(ctx, b)
	if err != nil {
		return err
	}
	result, err := added.Wait(ctx)
	if err != nil {
		return err
	}
	return result.Err
}

func encodeBody(entries []mempool.Entry[Payment]) []byte {
	raws := [][]byte{}
	for _, e := range entries {
		raws = append(raws, e.Raw)
	}
	body, _ := chain.Marshal(raws) // a short list of bytes always has an encoding
	return body
}

// draft is a block whose payments are not chosen yet.
type draft struct {
	ledger rules
	slot   chain.Slot
	tip    chain.Tip
}

// screen returns payments that Apply accepts as a block, and those that it refuses although Check does not.
// Otherwise a rule that only Apply knows, such as an expiry or a limit per block, would halt every leader.
func (d draft) screen(state State, fit []mempool.Entry[Payment]) (passed []mempool.Entry[Payment], refused []mempool.Rejection) {
	if d.tryApply(state, fit...) == nil {
		return fit, nil
	}
	if d.tryApply(state) != nil { // no payment is to blame, as when Apply checks the leader's signature
		return fit, nil
	}
	after := state
	for _, e := range fit {
		next, err := d.ledger.Check(after, e.X)
		if err != nil { // it needs a payment that is left out
			continue
		}
		if d.tryApply(after, e) == nil {
			passed = append(passed, e)
			after = next
		} else if err := d.blame(state, e); err != nil {
			refused = append(refused, mempool.Rejection{ID: e.ID, Err: err})
		}
	}
	for len(passed) > 0 && d.tryApply(state, passed...) != nil { // they are too many
		passed = passed[:len(passed)/2]
	}
	return passed, refused
}

// blame returns why Apply refuses a payment that Check accepts as the first of a block, or nil. A refusal
// behind other payments proves nothing, since the state may count those towards a limit of the block.
func (d draft) blame(state State, e mempool.Entry[Payment]) error {
	if _, err := d.ledger.Check(state, e.X); err != nil {
		return nil
	}
	return d.tryApply(state, e)
}

// tryApply returns why Apply refuses the block with the given payments, which has no signature yet.
func (d draft) tryApply(state State, entries ...mempool.Entry[Payment]) error {
	body := encodeBody(entries)
	fields := chain.Fields{
		Slot: d.slot, BlockNo: d.tip.BlockNo + 1, Prev: d.tip.Point.Hash,
		BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
	}
	_, err := d.ledger.Apply(state, chain.Block{Header: chain.NewHeader(fields, nil), Body: body})
	if errors.Is(err, chainledger.ErrLocal) { // a failure of this machine says nothing about the payments
		return nil
	}
	return err
}
