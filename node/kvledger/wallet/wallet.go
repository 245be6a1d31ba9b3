package wallet

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/node/kvledger/internal/order"
	"github.com/synodkit/synod/store"
)

// Wallet pays through one node. Make it with [New].
type Wallet struct {
	// RetryFor is how long SendOnce goes on while each attempt fails, as during a restart of the node.
	// The default is 30s. Set it before the first call.
	RetryFor time.Duration

	node    *api.Client
	payer   *payment.Payer
	journal payment.Journal
}

// Envelope is what a transaction is signed with. The wallet chooses the nonce.
type Envelope struct {
	Key sign.PrivateKey
	Fee uint64

	// These have no effect if they are zero.
	Genesis chain.Hash // the genesis that the node must have
	Budget  uint32     // lowers the application's limit on the work of this transaction
	Expires int64      // the last Unix time of a block that can hold the transaction
}

// Outcome is a payment in a final block.
type Outcome struct {
	ID     chain.Hash
	Height chain.BlockNo
}

// New returns a wallet for the node at a URL such as http://127.0.0.1:7700. It does not connect yet.
// The wallet remembers its payments in the journal, under the prefix "client/".
func New(url string, journal store.Store) (*Wallet, error) {
	if journal == nil {
		return nil, errors.New("wallet: the journal is missing")
	}
	node, err := api.NewClient(url)
	if err != nil {
		return nil, err
	}
	return &Wallet{node: node, payer: payment.NewPayer(node), journal: payment.InStore(journal)}, nil
}

// Close ends the wallet's idle connections. The journal stays open.
func (w *Wallet) Close() { w.node.Close() }

// SendOnce makes the payment that the caller names, such as by the number of a withdrawal, and waits until
// the payment is in a final block. All calls with one journal and name pay once and return the same outcome,
// also after a crash. It follows the rules of client.SendOnce, and can use that function's journal.
func (w *Wallet) SendOnce[A any](ctx context.Context, name string, e Envelope, action Action[A], args A) (Outcome, error) {
	o, err := newOrder(action.Name, action.Versions, e, &args)
	if err != nil {
		return Outcome{}, err
	}
	return w.sendOnce(ctx, name, o)
}

func (w *Wallet) sendOnce(ctx context.Context, name string, o order.Order) (Outcome, error) {
	if name == "" {
		return Outcome{}, errors.New("wallet: SendOnce needs a name")
	}
	checked, err := o.Check(w.RetryFor)
	if err != nil {
		return Outcome{}, err
	}
	final, err := w.payer.PayOnce(ctx, w.journal, name, checked)
	if errors.Is(err, payment.ErrExpired) {
		err = fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if err != nil {
		return Outcome{}, err
	}
	outcome := Outcome{ID: final.Hash, Height: chain.BlockNo(final.Block.Height)}
	if final.Receipt.Failure != "" {
		return outcome, &FailedError{final.Receipt.Failure, final.Receipt.Reason}
	}
	return outcome, nil
}
