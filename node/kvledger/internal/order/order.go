package order

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/node/kvledger/internal/txformat"
)

// Order is what a caller wants to send, without its type parameter.
type Order struct {
	Envelope txformat.Envelope
	Version  uint32 // a version for which SignFor can sign
	SignFor  func(version uint32, e txformat.Envelope) ([]byte, error)
}

// Check returns the order for a payer, or the reason why it cannot be signed.
func (o Order) Check(retryFor time.Duration) (payment.Order, error) {
	e := o.Envelope
	switch {
	case e.Nonce != 0:
		return payment.Order{}, fmt.Errorf("client: Envelope.Nonce is %d, want 0: the client chooses it", e.Nonce)
	case e.Key.IsZero():
		return payment.Order{}, errors.New("client: Envelope.Key is missing")
	case e.Key.Signer() != nil:
		return payment.Order{}, fmt.Errorf("client: Envelope.Key %w", sign.ErrExternal)
	}
	digest, err := o.digest()
	if err != nil {
		return payment.Order{}, err
	}
	return payment.Order{
		Sender: e.Key.Public(), Genesis: e.Genesis, Digest: digest, Fee: e.Fee, Expires: e.Expires, RetryFor: retryFor, Sign: o.sign,
	}, nil
}

// sign is payment.Order.Sign.
func (o Order) sign(t payment.Target, nonce uint64, salt int64) ([]byte, error) {
	e := o.Envelope
	if t.Rules > 0 && e.Expires == 0 {
		e.Expires = salt
	}
	e.Genesis = t.Genesis
	e.Nonce = nonce
	return o.SignFor(*t.Version, e)
}

// digest returns a hash of what a retry cannot change: sender, action and arguments.
func (o Order) digest() (chain.Hash, error) {
	raw, err := o.SignFor(o.Version, txformat.Envelope{Key: o.Envelope.Key})
	if err != nil {
		return chain.Hash{}, err
	}
	r := cbor.NewReader("transaction", raw[1:len(raw)-sign.SignatureBytes]) // after the array's header
	r.Uint(math.MaxUint32)                                                  // the version
	return chain.HashOf(r.Rest()), r.Err()
}
