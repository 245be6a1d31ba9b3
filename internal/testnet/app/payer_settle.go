package app

import (
	"context"
	"errors"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/stm"
)

// settleForever gives each open payment its outcome. That cannot wait for the next call of Send, since the
// node may have pruned the payment's block by then.
func (p *payer) settleForever(ctx context.Context) error {
	for {
		added, final := p.added.Load(ctx), stm.Peek(ctx, p.node.Core.Finalized)
		var waiting, settled bool
		err := p.turn.With(ctx, 1, func(ctx context.Context) (err error) {
			waiting, settled, err = p.settleFirst(ctx)
			return err
		})
		if err == nil && !settled {
			err = stm.Await(ctx, func(tx *stm.Tx) bool {
				if waiting {
					return p.node.Core.Finalized(tx) != final
				}
				return p.added.Get(tx) != added
			})
		}
		if err != nil {
			return err
		}
	}
}

// settleFirst settles the open payment with the lowest nonce. No other can have an outcome before it.
func (p *payer) settleFirst(ctx context.Context) (waiting, settled bool, _ error) {
	open, err := p.records.firstOpen(openPrefix)
	if open == nil {
		return false, false, err
	}
	result, err := p.outcomeOf(ctx, open)
	if err != nil || result == unsettled {
		return true, false, err
	}
	return false, true, p.records.settle(ctx, open, result)
}

// outcomeOf returns what the final blocks have made of a payment so far.
func (p *payer) outcomeOf(ctx context.Context, open *openPayment) (outcome, error) {
	n, id := p.node, open.id()
	var final chain.BlockNo
	included := stm.Peek(ctx, func(tx *stm.Tx) chain.BlockNo {
		final = n.Core.Finalized(tx).BlockNo
		if s := n.Core.TxStatus(tx, id); s.Stage == mempool.Included && (s.Final || s.At.BlockNo > final) {
			return s.At.BlockNo
		}
		return 0
	})
	switch {
	case final < open.From, included > final:
		return unsettled, nil
	case included > 0:
		return paid, nil
	}
	state, _, err := n.states.at(ctx, final)
	if err != nil {
		return unsettled, err
	}
	account, err := state.account(p.address)
	if err != nil || account.Next <= open.Nonce {
		return unsettled, err
	}
	return p.search(ctx, id, open.From, final)
}

// search returns the outcome of a payment whose nonce some final block has used. It reads the blocks,
// since the pool may be a moment behind them, and a node need not have an index.
func (p *payer) search(ctx context.Context, id chain.Hash, from, final chain.BlockNo) (outcome, error) {
	n := p.node
	for height := final; height >= from; height-- {
		var block chain.Block
		header, err := n.Chain.At(ctx, height)
		if err == nil {
			block, err = n.Chain.Block(ctx, header.Tip().Point)
		}
		if errors.Is(err, chainsel.ErrNotFound) {
			return blocksGone, nil
		}
		if err != nil {
			return unsettled, err
		}
		all, err := n.transactions(block)
		if err != nil { // another attempt would decode it no better
			return blocksGone, nil
		}
		if slices.ContainsFunc(all, func(raw []byte) bool { return chain.HashOf(raw) == id }) {
			return paid, nil
		}
	}
	return nonceTaken, nil
}
