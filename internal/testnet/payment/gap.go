package payment

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
)

// batchKey returns the journal's key for the transaction that a batch has signed with a nonce of this sender.
func (p *payment) batchKey(nonce uint64) string {
	return fmt.Sprintf("%s%v/%v/%d", batchPrefix, p.entry.record.Genesis, p.order.Sender, nonce)
}

// leaveBatch returns the changes that forget the payment's first transaction, for which nothing waits any longer.
func (p *payment) leaveBatch() []Change {
	if r := p.entry.record; r.Batched {
		return []Change{{Key: p.batchKey(r.Nonce)}}
	}
	return nil
}

// fillGap sends the earlier transactions of a batch that the node lacks, since their callers may have given up
// or crashed. A gap that it cannot fill is a failure, so that the payments behind it end after Order.RetryFor.
func (p *payment) fillGap(ctx context.Context) error {
	unlock, err := p.lockKey(ctx) // keeps out a first attempt, which would take its own bytes for another wallet's
	if err != nil {
		return err
	}
	defer unlock()
	account, err := p.account(ctx)
	if err != nil {
		return err
	}
	own := p.entry.record.Nonce
	for nonce := account.Next; nonce < own; nonce++ {
		if err := p.sendEarlier(ctx, nonce); err != nil {
			// The cause is another payment's, so the caller must not find it with errors.Is.
			return fmt.Errorf("nonce %d waits for nonce %d, which the key's next new payment takes: %v", own, nonce, err)
		}
	}
	return errWaiting
}

// hasMovedUp reports whether the node has taken earlier nonces since the last call. A whole batch has its nonces
// at once, so its last payment may be refused for longer than Order.RetryFor while a busy node takes the others.
// Only a higher nonce counts, so the nodes behind a balancer cannot keep a payment waiting by disagreeing.
func (p *payment) hasMovedUp(ctx context.Context) bool {
	r := p.entry.record
	if r == nil || !r.Batched {
		return false
	}
	ctx, cancel := env.WithTimeout(ctx, rehearsalMax) // a silent node must not double the time of each attempt
	defer cancel()
	account, err := p.account(ctx)
	if err != nil || account.Next <= p.reached || account.Next > r.Nonce {
		return false
	}
	p.reached = account.Next
	return true
}

var errNoEarlier = errors.New("the journal has no transaction for it")

func (p *payment) sendEarlier(ctx context.Context, nonce uint64) error {
	raw, err := p.entry.journal.Get(p.batchKey(nonce))
	if errors.Is(err, store.ErrNotFound) {
		return errNoEarlier
	} else if err != nil {
		return err
	}
	// A release without batches leaves the transaction behind when it moves its payment to another nonce.
	owned, err := p.entry.isForeign(chain.HashOf(raw))
	if err != nil {
		return err
	} else if !owned {
		return errNoEarlier
	}
	_, err = p.payer.node.Submit(ctx, raw)
	return err
}
