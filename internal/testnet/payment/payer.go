package payment

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/store"
)

const (
	requestMax   = 20 * time.Second
	rehearsalMax = 5 * time.Second
)

// Payer pays through one node.
type Payer struct {
	node     *api.Client
	payments *payments
	memory   Journal // of Pay
	lines    lines
	requests chan struct{} // has an element for each running request of a batch's member
}

// NewPayer returns a Payer, and limits the time of each request of node.
func NewPayer(node *api.Client) *Payer {
	node.HTTP().Timeout = requestMax
	return &Payer{
		node: node, payments: newPayments(), memory: InStore(store.NewMemory()),
		lines: lines{byKey: map[sign.PublicKey][]place{}}, requests: make(chan struct{}, requestsAtOnce),
	}
}

// Outcome is a payment in a final block. It has a Block and a Receipt.
type Outcome struct {
	api.Tx
	Signed []byte // with Order.KeepSigned
}

// Pay makes a payment without a name. After ErrPending, the next call with the same digest goes on with it.
func (c *Payer) Pay(ctx context.Context, o Order) (Outcome, error) {
	name, err := c.payments.open(o.Digest)
	if err != nil {
		return Outcome{}, err
	}
	p := &payment{payer: c, order: o, entry: entry{journal: c.memory, name: name}}
	outcome, err := p.run(ctx)
	if errors.Is(err, ErrPending) {
		c.payments.suspend(o.Digest, name)
		return outcome, err
	}
	c.payments.finish()
	_ = p.entry.erase(ctx) // a store in memory does not fail
	return outcome, err
}

// PayOnce makes the payment that has a name in a journal, or returns its outcome.
func (c *Payer) PayOnce(ctx context.Context, journal Journal, name string, o Order) (Outcome, error) {
	unlock, err := c.payments.lock(ctx, "payment "+name)
	if err != nil {
		return Outcome{}, fmt.Errorf("%w: %w", ErrPending, err)
	}
	defer unlock()
	p := &payment{payer: c, order: o, entry: entry{journal: journal, name: name}}
	return p.run(ctx)
}
