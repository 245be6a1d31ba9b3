package payment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
)

// signedMax bounds the transactions of one payment, which differ in fee, budget, expiry or version.
const signedMax = 64

// poll is like follow, but first rests while the payment waits behind another of its key.
func (p *payment) poll(ctx context.Context) (api.Tx, error) {
	p.payer.lines.rest(ctx, p)
	p.held = false
	final, err := p.follow(ctx)
	if p.held {
		p.payer.lines.enter(p)
	} else {
		p.payer.lines.leave(p)
	}
	if isFailure(err) && p.hasMovedUp(ctx) {
		err = fmt.Errorf("%w: %v", errWaiting, err)
	}
	return final, err
}

// follow returns the payment's final transaction with its receipt. Until there is one, it keeps the
// payment in the node's mempool and returns an error, which is errWaiting if all is well.
func (p *payment) follow(ctx context.Context) (none api.Tx, _ error) {
	var held api.Tx
	for _, id := range p.entry.record.IDs {
		t, err := p.payer.node.Tx(ctx, id)
		switch {
		case err != nil:
			return none, err
		case t.Block == nil:
			if isLive(t) {
				held = t
			}
		case !t.Final:
			return none, p.waitFor(t)
		case t.Receipt == nil:
			return none, permanent{fmt.Errorf("%w: block %d holds the payment, but is pruned", ErrGap, t.Block.Height)}
		default:
			return t, nil
		}
	}
	live := isLive(held)
	if held.Stage == api.Queued && p.sent && !p.order.StayQueued {
		p.gap = p.fillGap(ctx)
		return none, p.gap
	}
	if live && p.sent {
		return none, p.waitFor(held)
	}
	if !live && p.order.SpareRival {
		account, err := p.account(ctx)
		if err != nil {
			return none, err
		}
		if account.Next > p.entry.record.Nonce {
			return p.explain(ctx, errWaiting)
		}
	}
	refusal, err := p.resend(ctx)
	if err != nil {
		return none, err
	}
	p.sent = true
	if refusal == nil || live {
		return none, cmp.Or(p.gap, errWaiting) // a node's queue may expire within RetryFor, and a new place in it is no progress
	}
	return p.explain(ctx, refusal)
}

// waitFor reports a transaction that the node holds, and returns errWaiting.
func (p *payment) waitFor(t api.Tx) error {
	p.held = t.Stage != api.Queued
	p.gap = nil
	if p.order.Seen != nil {
		p.order.Seen(t)
	}
	return errWaiting
}

// resend signs the order with the payment's nonce for the version in force, and submits it.
func (p *payment) resend(ctx context.Context) (refusal, _ error) {
	r := *p.entry.record
	t, err := ReadTarget(ctx, p.payer.node, r.Genesis)
	if err != nil {
		return nil, err
	}
	raw, refusal := p.order.Sign(t, r.Nonce, r.Salt)
	if refusal != nil {
		// An earlier build may have signed what this one refuses. That transaction can still run, and holds up
		// the key's later nonces until it does.
		if raw = r.newestSigned(); raw == nil {
			return refusal, nil
		}
	}
	unlock, err := p.lockKey(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := p.takeTurn(ctx, r.Nonce, raw); err != nil {
		return nil, err
	}
	if id := chain.HashOf(raw); !p.entry.owns(id) && !slices.Contains(r.Foreign, id) {
		if len(r.IDs)+len(r.Foreign) >= signedMax {
			return fmt.Errorf("it has been signed with %d different terms, which is the limit", signedMax), nil
		}
		r.Expires = max(r.Expires, p.expires())
		if err := p.entry.claim(ctx, p.withSigned(r, raw), id); err != nil {
			return nil, err
		}
	}
	if _, err = p.payer.node.Submit(ctx, raw); HasStatus(err, http.StatusBadRequest) {
		return cmp.Or(refusal, err), nil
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
	sender := p.order.Sender.String()
	nonce := strconv.FormatUint(r.Nonce, 10)
	for cursor := NewCursor(p.payer.node, r.From); ; r.From = cursor.next {
		blocks, err := cursor.Read(ctx)
		if err != nil {
			return none, err
		}
		for _, b := range blocks {
			if b.Time.Unix() > r.Expires {
				return none, cmp.Or[error](p.giveUpNonce(ctx), permanent{ErrExpired})
			}
			for _, x := range b.Transfers {
				if p.entry.owns(x.Hash) {
					return finalTx(b, x), nil
				}
				if x.Text("from") == sender && x.Text("nonce") == nonce {
					return none, cmp.Or(p.giveUpNonce(ctx), errWaiting)
				}
			}
		}
	}
}

// finalTx returns what the node's index of transactions would, which may lag or be turned off.
func finalTx(b api.Block, x api.Transfer) api.Tx {
	return api.Tx{Hash: x.Hash, Stage: api.Included, Final: true, Block: &api.Place{Height: b.Height, Slot: b.Slot, Hash: b.Hash}, Receipt: x.Receipt}
}
