package folder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
)

// repeatMax is the age of an open payment's block from which an equal command is no longer taken for its
// repeat. Otherwise next month's equal payment would succeed without paying.
const repeatMax = 10 * time.Minute

// ErrUnsettled begins the error for a caller who may be repeating an open payment, or may want another.
// Each equal call gets it, until one sets UnnamedPayment.Again.
var ErrUnsettled = errors.New("nothing was sent: an equal command has failed before")

var errNotPaid = errors.New("no earlier command has made this payment")

// resume goes on with the transaction of an equal command that has failed, or returns errNotPaid.
func (p *payer) resume(ctx context.Context) (signed, error) {
	for {
		forms := p.findEarlier()
		if len(forms) == 0 {
			return signed{}, errNotPaid
		}
		for _, t := range forms {
			p.claim(t)
			if p.again {
				p.history.settle(t.Hash) // if that is not saved, neither is the new payment
			}
		}
		if p.again {
			return signed{}, errNotPaid
		}
		t, err := p.finish(ctx, p.choose(ctx, forms))
		if !errors.Is(err, errNotPaid) {
			return t, err
		}
		p.history.forget(t.Hash)
		p.forms = nil
	}
}

// findEarlier returns the transactions of the oldest payment that this call may be repeating, which share a nonce.
// An earlier command may have offered another fee, or signed for another version. It prefers the draft's own terms.
func (p *payer) findEarlier() (forms []signed) {
	drafts := append([]Draft{p.draft}, p.wallet.inEachVersion(p.draft)...)
	for _, otherFee := range []bool{false, true} {
		for _, d := range drafts {
			for _, s := range p.history.entries {
				if s.Order != p.order || !s.Open && s.Order == "" || otherFee && s.Fee == "" {
					continue
				}
				if otherFee {
					d.request.Args = maps.Clone(d.request.Args)
					d.request.Args[feeField] = s.Fee
				}
				excluded := slices.ContainsFunc(forms, func(t signed) bool { return t.Hash == s.Hash || t.Nonce != s.Nonce })
				if raw, equal := d.signLike(s); equal && !excluded && !p.history.isClaimed(s.Hash) {
					forms = append(forms, signed{sentTransfer: s, raw: raw, resumed: true})
				}
			}
		}
	}
	return forms
}

// choose returns the form of a payment that the node has, or else the first. The others end with it.
func (p *payer) choose(ctx context.Context, forms []signed) signed {
	p.forms = forms
	for _, t := range forms[1:] {
		if known, _ := p.node.Tx(ctx, t.Hash); hasArrived(known) { // finish reports a node that fails
			return t
		}
	}
	return forms[0]
}

// finish returns the transaction that the node has for an earlier one, or errNotPaid if that can no longer run.
func (p *payer) finish(ctx context.Context, t signed) (signed, error) {
	account, err := p.awaitNonce(ctx, t.Nonce)
	if err != nil {
		return t, err
	}
	known, err := p.node.Tx(ctx, t.Hash)
	if err != nil {
		return t, err
	}
	if hasArrived(known) {
		return t, p.checkAge(ctx, known)
	}
	// A failed lookup proves nothing, since the node may lag or have pruned. Only a rival in a final block does.
	if rival, found := p.history.rival(t.sentTransfer); found {
		replaced, err := p.awaitFinal(ctx, rival)
		if err != nil {
			return t, err
		}
		if replaced {
			return t, errNotPaid
		}
		return t, mayHaveRun(t)
	}
	if account.Next > t.Nonce { // t could replace the payment that has its nonce
		return t, mayHaveRun(t)
	}
	t, err = p.resend(ctx, t)
	if err != nil && account.Next < t.Nonce {
		return t, fmt.Errorf("%w; %w", err, ErrNodeBehind)
	}
	return t, err
}

// resend offers this call's terms with the nonce of t, so that at most one of the two runs.
func (p *payer) resend(ctx context.Context, t signed) (signed, error) {
	if _, equal := p.draft.signLike(t.sentTransfer); !equal {
		corrected, err := p.sign(t.Nonce, p.salt)
		if err != nil {
			return t, err
		}
		return corrected, p.sendFirst(ctx, corrected)
	}
	err := p.post(ctx, t)
	if err == nil {
		return t, nil
	}
	if known, _ := p.node.Tx(ctx, t.Hash); hasArrived(known) { // if this fails, the first error stands
		return t, p.checkAge(ctx, known)
	}
	if errors.Is(err, api.ErrDuplicate) || lostNonce(err) {
		return t, mayHaveRun(t)
	}
	return t, p.explain(t, err)
}

// checkAge returns ErrUnsettled if a transaction's block is too old for this call to be its repeat.
func (p *payer) checkAge(ctx context.Context, known api.Tx) error {
	if known.Block == nil || p.order != "" {
		return nil
	}
	g, err := home.ReadGenesis(p.wallet.Dir)
	if err != nil {
		return err
	}
	age := env.Since(ctx, g.SlotStart(chain.Slot(known.Block.Slot)))
	if age < repeatMax {
		return nil
	}
	return fmt.Errorf("%w, and its transaction %v has been in block %d for %v, while a repeat must come within %v",
		ErrUnsettled, known.Hash, known.Block.Height, age.Round(time.Second), repeatMax)
}

func mayHaveRun(t signed) error {
	return fmt.Errorf("%w, and its transaction %v may have run, since its nonce %d is in use: check it with tx show", ErrUnsettled, t.Hash, t.Nonce)
}

func hasArrived(known api.Tx) bool {
	return known.Stage == api.Queued || known.Stage == api.Pending || known.Stage == api.Included
}

// awaitFinal reports whether a transaction reaches a final block within nonceWaits pauses.
func (p *payer) awaitFinal(ctx context.Context, id chain.Hash) (bool, error) {
	for range nonceWaits {
		known, err := p.node.Tx(ctx, id)
		if err != nil || known.Final || known.Stage != api.Pending && known.Stage != api.Included {
			return known.Final, err
		}
		if err := env.Sleep(ctx, noncePause); err != nil {
			return false, err
		}
	}
	return false, nil
}

// awaitNonce returns the account once the node has the transactions before a nonce, or after nonceWaits pauses.
func (p *payer) awaitNonce(ctx context.Context, nonce uint64) (api.Account, error) {
	for waits := 0; ; waits++ {
		account, err := p.node.Account(ctx, p.draft.From.Address)
		if err != nil || account.Next >= nonce || waits == nonceWaits {
			return account, err
		}
		if err := env.Sleep(ctx, noncePause); err != nil {
			return account, err
		}
	}
}
