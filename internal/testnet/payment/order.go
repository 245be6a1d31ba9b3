package payment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
)

// Order is what a caller wants to send.
type Order struct {
	Sender   sign.PublicKey
	Genesis  chain.Hash // that the node must have, unless it is zero
	Digest   chain.Hash // of what a repeat cannot change: sender, action and arguments
	Fee      uint64     // orders a batch
	Expires  int64      // the last Unix time of a block that can hold it, or 0
	RetryFor time.Duration

	// Sign returns the transaction. It uses the salt in place of no expiry, where the rules allow one. An
	// equal payment of another wallet, or an old one whose nonce a lagging node suggests again, is then
	// not mistaken for this one.
	Sign func(t Target, nonce uint64, salt int64) ([]byte, error)

	// The other fields are optional.
	LockKey    func(context.Context) (io.Closer, error) // keeps other processes from signing for Sender
	Seen       func(api.Tx)                             // is called whenever the node holds it, until it is final
	KeepSigned bool                                     // journal its transactions, for Outcome.Signed
	SpareRival bool                                     // never outbid another wallet's transaction with its nonce
	StayQueued bool                                     // wait for a missing earlier nonce until the context ends

	// Check is called before the payment takes a nonce. A refusal ends it, and another error is retried.
	Check func(context.Context) (refusal, _ error)

	// TakeTurn is called with the key's lock before a transaction leaves. While it returns false, the payment waits.
	TakeTurn func(ctx context.Context, nonce uint64, id chain.Hash) (bool, error)
}

// A salt is a Unix time between the years 4147 and 8502.
const (
	SaltMin   int64 = 1 << 36
	saltCount int64 = 1 << 37
)

// Target is what a transaction is signed for.
type Target struct {
	Genesis chain.Hash `json:"genesis"`
	Version *uint32    `json:"version"`
	Rules   uint32     `json:"rules"`
}

// ReadTarget asks for the node's chain, which must have the wanted genesis unless that is zero.
func ReadTarget(ctx context.Context, node *api.Client, wanted chain.Hash) (Target, error) {
	t, err := api.Get[Target](ctx, node, "/ledger")
	switch {
	case HasStatus(err, http.StatusNotFound) && !node.HasAnswered(): // a wrong URL is likelier than an outage
		err = permanent{err}
	case err != nil:
	case t.Version == nil:
		err = permanent{errors.New("client: the node serves no schema: want a kvledger chain")}
	default:
		err = t.check(wanted)
	}
	return t, err
}

// check returns an error unless the chain has the wanted genesis, or that is zero.
func (t Target) check(wanted chain.Hash) error {
	if cmp.Or(wanted, t.Genesis) != t.Genesis {
		return permanent{fmt.Errorf("client: the node has genesis %v, want %v", t.Genesis, wanted)}
	}
	return nil
}

// WithoutSignature returns a copy of a transaction that no block can take.
func WithoutSignature(raw []byte) []byte {
	unsigned := make([]byte, len(raw))
	copy(unsigned, raw[:len(raw)-sign.SignatureBytes])
	return unsigned
}
