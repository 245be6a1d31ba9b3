package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/kvledger"
)

// signedMax bounds the transactions of one payment, which differ in fee, budget, expiry or version.
const signedMax = 64

// follow returns the payment's final transaction with its receipt. Until there is one, it keeps the
// payment in the node's mempool and returns an error, which is errWaiting if all is well.
func (p *payment) follow(ctx context.Context) (none api.Tx, _ error) {
	live := false
	for _, id := range p.entry.record.IDs {
		t, err := p.client.node.Tx(ctx, id)
		switch {
		case err != nil:
			return none, err
		case t.Block == nil:
			live = live || isLive(t)
		case !t.Final:
			return none, errWaiting
		case t.Receipt == nil:
			return none, permanent{fmt.Errorf("%w: block %d holds the payment, but is pruned", ErrGap, t.Block.Height)}
		default:
			return t, nil
		}
	}
	if live && p.sent {
		return none, errWaiting
	}
	refusal, err := p.resend(ctx)
	if err != nil {
		return none, err
	}
	p.sent = true
	if refusal == nil || live {
		return none, errWaiting
	}
	return p.explain(ctx, refusal)
}

// resend signs the order with the payment's nonce for the version in force, and submits it.
func (p *payment) resend(ctx context.Context) (refusal, _ error) {
	r := *p.entry.record
	t, err := p.client.target(ctx, r.Genesis)
	if err != nil {
		return nil, err
	}
	raw, refusal := p.order.sign(t, r.Nonce, r.Salt)
	if refusal != nil {
		return refusal, nil
	}
	unlock, err := p.lockKey(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if id := chain.HashOf(raw); !p.entry.owns(id) && !slices.Contains(r.Foreign, id) {
		if len(r.IDs)+len(r.Foreign) >= signedMax {
			return fmt.Errorf("it has been signed with %d different terms, which is the limit", signedMax), nil
		}
		r.Expires = max(r.Expires, p.expires())
		if err := p.entry.claim(ctx, r, id); err != nil {
			return nil, err
		}
	}
	if _, err = p.client.node.Submit(ctx, raw); hasStatus(err, http.StatusBadRequest) {
		return err, nil
	}
	return nil, err
}

// explain looks into a refusal, which proves nothing by itself: the payment may have run already, or another
// node may hold it.
func (p *payment) explain(ctx context.Context, refusal error) (api.Tx, error) {
	account, err := p.account(ctx)
	if err != nil {
		return api.Tx{}, err
	}
	p.entry.record.noteOrigin(account.Origin)
	taken := account.Next > p.entry.record.Nonce
	final, err := p.search(ctx)
	if !taken && (errors.Is(err, errWaiting) || errors.Is(err, ErrGap)) {
		err = refusal
	}
	return final, err
}

// search reads final blocks until one settles what became of the payment's nonce.
func (p *payment) search(ctx context.Context) (none api.Tx, _ error) {
	r := p.entry.record
	sender := p.order.sender()
	for cursor := (cursor{node: p.client.node, next: r.From}); ; r.From = cursor.next {
		blocks, err := cursor.read(ctx)
		if err != nil {
			return none, err
		}
		for _, b := range blocks {
			if b.Time.Unix() > r.Expires {
				return none, cmp.Or[error](p.giveUpNonce(ctx), permanent{fmt.Errorf("%w: %w", ErrRefused, kvledger.ErrExpired)})
			}
			for _, x := range b.Transactions {
				if p.entry.owns(x.ID) {
					return finalTx(b, x), nil
				}
				if x.Sender == sender && x.Nonce == r.Nonce {
					return none, cmp.Or(p.giveUpNonce(ctx), errWaiting)
				}
			}
		}
	}
}

// finalTx returns what the node's index of transactions would, which may lag or be turned off.
func finalTx(b Block, x Transaction) api.Tx {
	receipt := &api.Result{Failure: x.Receipt.Failure, Reason: x.Receipt.Reason}
	for _, e := range x.Receipt.Events {
		receipt.Events = append(receipt.Events, api.NewEvent(e.Kind, e.Values))
	}
	return api.Tx{Hash: x.ID, Stage: api.Included, Final: true, Block: &api.Place{Height: uint64(b.Height), Hash: b.Hash}, Receipt: receipt}
}
