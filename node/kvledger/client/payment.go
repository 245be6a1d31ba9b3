package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/kvledger"
)

// payment takes one order into a final block.
type payment struct {
	client *Client
	order  order
	entry  entry
	sent   bool // the node has answered a transaction with this order's fee, budget and expiry
}

func (p *payment) run(ctx context.Context, digest chain.Hash) (outcome Outcome, _ error) {
	if err := p.entry.load(); err != nil {
		return outcome, fmt.Errorf("%w: %w", ErrPending, err)
	}
	if r := p.entry.record; r != nil {
		if r.Digest != digest || cmp.Or(p.order.envelope.Genesis, r.Genesis) != r.Genesis {
			return outcome, fmt.Errorf("%w: the journal has payment %.80q with another key, transaction or genesis; only a call with those can tell what became of %v",
				ErrPending, p.entry.name, r.IDs)
		}
		p.reopenIfLost(ctx)
		p.client.payments.hold(p, r.Nonce)
	}
	var height uint64 // stays 0 for an outcome from the journal, which may be of another chain
	defer func() { p.client.payments.release(p, height) }()
	err := p.client.retry(ctx, func() error {
		switch {
		case p.entry.record == nil:
			return p.begin(ctx, digest)
		case p.entry.record.Final != nil:
			return nil
		}
		final, err := p.follow(ctx)
		if err != nil {
			return err
		}
		height = final.Block.Height
		p.entry.record.Final = &final
		return p.entry.save(ctx, *p.entry.record)
	})
	r := p.entry.record
	if r == nil {
		return outcome, err
	}
	if err != nil {
		return outcome, fmt.Errorf("%w: nonce %d, transactions %v: %w", ErrPending, r.Nonce, r.IDs, err)
	}
	outcome = Outcome{ID: r.Final.Hash, Height: chain.BlockNo(r.Final.Block.Height), Receipt: receiptOf(*r.Final.Receipt)}
	return outcome, failureOf(outcome.Receipt)
}

func (p *payment) lockKey(ctx context.Context) (unlock func(), _ error) {
	return p.client.payments.lock(ctx, "key "+p.order.sender().String())
}

// begin takes a nonce and makes the first attempt. It returns errWaiting if all is well.
func (p *payment) begin(ctx context.Context, digest chain.Hash) error {
	unlock, err := p.lockKey(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	t, err := p.client.target(ctx, p.order.envelope.Genesis)
	if err != nil {
		return err
	}
	account, err := p.account(ctx)
	if err != nil {
		return err
	}
	p.client.payments.noteOrigin(t.Genesis, account.Origin)
	if !p.client.payments.isFree(keyNonce{p.order.sender(), account.Next}, t.Genesis, account.Final) {
		return fmt.Errorf("%w: the node lacks an earlier payment", errWaiting)
	}
	r := record{
		Digest: digest, Genesis: t.Genesis, Era: account.Origin.Era, Nonce: account.Next, From: account.Final + 1,
		Salt: saltMin + env.Rand(ctx).Int64N(saltCount), Expires: p.expires(),
	}
	raw, err := p.order.sign(t, r.Nonce, r.Salt)
	if err != nil {
		return permanent{err}
	}
	if err := p.rehearse(ctx, raw); err != nil {
		return err
	}
	p.client.payments.hold(p, r.Nonce)
	if err := p.entry.claim(ctx, r, chain.HashOf(raw)); err != nil {
		return err
	}
	return p.sendFirst(ctx, raw)
}

// rehearse returns the refusal of a dry run. No later refusal can end a payment: once its signature has
// left, a proxy may have given it to another node too. Without a dry run the payment goes on.
func (p *payment) rehearse(ctx context.Context, raw []byte) error {
	ctx, cancel := env.WithTimeout(ctx, rehearsalMax)
	defer cancel()
	_, err := p.client.node.Simulate(ctx, withoutSignature(raw))
	tooLarge := hasStatus(err, http.StatusRequestEntityTooLarge)
	invalid := hasStatus(err, http.StatusBadRequest) && !strings.HasPrefix(err.Error(), kvledger.ErrVersion.Error())
	if tooLarge || invalid {
		return permanent{fmt.Errorf("%w: %w", ErrRefused, err)}
	}
	return nil
}

func (p *payment) sendFirst(ctx context.Context, raw []byte) error {
	id := chain.HashOf(raw)
	switch _, err := p.client.node.SubmitNew(ctx, raw); {
	case err == nil:
		p.sent = true
		return errWaiting
	case errors.Is(err, api.ErrDuplicate) && p.entry.owns(id):
		return permanent{ErrDuplicate}
	case hasStatus(err, http.StatusBadRequest):
		return p.checkDuplicate(ctx, id, err)
	default:
		return err
	}
}

// checkDuplicate returns the refusal of a first attempt, or ErrDuplicate if the node holds that transaction.
func (p *payment) checkDuplicate(ctx context.Context, id chain.Hash, refusal error) error {
	t, err := p.client.node.Tx(ctx, id)
	if err != nil {
		return err
	}
	if (isLive(t) || t.Retrying) && p.entry.owns(id) {
		return permanent{ErrDuplicate}
	}
	return refusal
}

// giveUpNonce must be called only if none of the payment's transactions can run.
func (p *payment) giveUpNonce(ctx context.Context) error {
	defer p.client.payments.release(p, 0)
	return p.entry.erase(ctx)
}

func (p *payment) account(ctx context.Context) (api.AccountAnswer, error) {
	return api.Get[api.AccountAnswer](ctx, p.client.node, "/account/"+p.order.sender().String())
}

func (p *payment) expires() int64 { return cmp.Or(p.order.envelope.Expires, math.MaxInt64) }

func isLive(t api.Tx) bool {
	return t.Stage == api.Queued || t.Stage == api.Pending || t.Stage == api.Included
}
