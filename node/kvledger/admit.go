package kvledger

import (
	"fmt"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/mempool"
)

const (
	nonceGapMax = 64 // how far ahead a nonce may be to wait in the mempool's queue
	chargeShare = 10 // Charge has this fraction of the budget
)

// admit spends a transaction's nonce and fee, and returns the context for its execution. After an
// error, which refuses the transaction, the caller must discard the changes.
func (r *rules) admit(d *draft, x *transaction) (*Context, error) {
	c := d.newContext()
	c.Sender, c.Fee = x.sender, x.fee
	return c, c.call(r.budget/chargeShare, func(c *Context) error {
		if x.evidence != nil {
			return r.admitEvidence(d, x.evidence.Offender)
		}
		return r.admitSigned(c, x)
	})
}

func (r *rules) admitSigned(c *Context, x *transaction) error {
	key := noncePrefix + string(x.sender[:])
	next := c.draft.number(key)
	switch {
	case x.version != r.version:
		return fmt.Errorf("%w: the transaction is for version %d, the chain runs %d", ErrVersion, x.version, r.version)
	case x.nonce < next:
		return fmt.Errorf("%w: %d is spent, the next is %d", ErrNonce, x.nonce, next)
	case x.nonce-next > nonceGapMax:
		return fmt.Errorf("%w: %d is more than %d ahead of the next, %d", ErrNonce, x.nonce, nonceGapMax, next)
	case r.charge != nil:
		if err := r.charge(c); err != nil { // also for an early nonce, so that queueing needs funds
			return err
		}
	case x.fee > 0:
		return refusef("the fee is %d, but this chain takes no fees", x.fee)
	}
	if x.nonce > next {
		return fmt.Errorf("%w: %d is ahead of the next, %d: %w", ErrNonce, x.nonce, next, mempool.ErrEarly)
	}
	c.draft.setNumber(key, next+1)
	return nil
}

func (r *rules) admitEvidence(d *draft, offender sign.PublicKey) error {
	key := standingPrefix + string(offender[:])
	switch standing := d.number(key); {
	case r.punish == nil:
		return Refusal("this chain takes no evidence")
	case standing == punished:
		return refusef("key %v was punished already", offender)
	case standing != bonded:
		return refusef("key %v has never been a validator", offender)
	}
	d.setNumber(key, punished)
	return nil
}
