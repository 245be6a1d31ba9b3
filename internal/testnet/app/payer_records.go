package app

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/store"
)

// The keys of the attachments' payments, which docs/attach.md describes. They are outside "app/", so that a
// program can neither meet nor delete them.
const (
	paymentsPrefix = "attached/" // and an account, so that another node's checkpoint brings no names of ours

	// These are below the prefix of an account.
	namePrefix = "name/" // and a name, for a paymentRecord
	openPrefix = "open/" // and a nonce and a hash, for an openPayment
	paidKey    = "paid"  // the nonce after that of the last payment in a final block
)

// outcome is what final blocks have made of a payment. Its values are stored.
type outcome uint8

const (
	unsettled outcome = iota
	paid
	nonceTaken
	blocksGone // its nonce is used, perhaps in a block that this node lacks
)

// paymentRecord stays for ever, since a program may repeat its names at each start.
type paymentRecord struct {
	_       struct{}   `cbor:",toarray"`
	Digest  chain.Hash // of the action and the arguments
	ID      chain.Hash // of the transaction
	Nonce   uint64
	Outcome outcome
}

// openPayment is stored beside a record until that has its outcome.
type openPayment struct {
	_      struct{} `cbor:",toarray"`
	Name   string
	Nonce  uint64
	From   chain.BlockNo // the first block that can hold it
	Signed []byte
	// InDoubt says that Send has last answered spec.ErrPaymentInDoubt, so the program may have paid under another name.
	InDoubt bool
}

func (o *openPayment) id() chain.Hash { return chain.HashOf(o.Signed) }

func (o *openPayment) key() string { return openKey(o.Nonce, o.id()) }

// openKey sorts by nonce. Two payments have one nonce if the ledger has come to refuse the first.
func openKey(nonce uint64, id chain.Hash) string { return openFrom(nonce) + string(id[:]) }

func openFrom(nonce uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(openPrefix), nonce))
}

// paymentRecords are the stored payments of one account. None is kept in memory.
type paymentRecords struct{ store store.Store }

func recordsOf(st store.Store, account sign.PublicKey) paymentRecords {
	return paymentRecords{store.Under(st, paymentsPrefix+account.String()+"/")}
}

func (r paymentRecords) get(key string, into any) (found bool, _ error) {
	raw, err := r.store.Get([]byte(key))
	if errors.Is(err, store.ErrNotFound) {
		return false, nil
	}
	if err == nil {
		err = chain.Unmarshal(raw, into)
	}
	if err != nil {
		return false, fmt.Errorf("reading the record %q: %w", key, err)
	}
	return true, nil
}

func (r paymentRecords) named(name string) (record paymentRecord, found bool, err error) {
	found, err = r.get(namePrefix+name, &record)
	return record, found, err
}

// afterPaid returns the nonce after that of the last payment in a final block, or 0.
func (r paymentRecords) afterPaid() (nonce uint64, err error) {
	_, err = r.get(paidKey, &nonce)
	return nonce, err
}

// firstOpen returns the first open payment from a key on, or nil.
func (r paymentRecords) firstOpen(from string) (*openPayment, error) {
	const end = "open0" // follows all keys with openPrefix
	for e, err := range r.store.Scan([]byte(from), []byte(end)) {
		open := new(openPayment)
		if err == nil {
			err = chain.Unmarshal(e.Value, open)
		}
		if err != nil {
			return nil, fmt.Errorf("reading the record %q: %w", e.Key, err)
		}
		return open, nil
	}
	return nil, nil
}

// eachOpen calls f with the open payments from a nonce on, in order, until it fails.
func (r paymentRecords) eachOpen(nonce uint64, f func(*openPayment) error) error {
	for from := openFrom(nonce); ; {
		open, err := r.firstOpen(from)
		if open == nil {
			return err
		}
		if err := f(open); err != nil {
			return err
		}
		from = open.key() + "\x00"
	}
}

func (r paymentRecords) add(ctx context.Context, digest chain.Hash, open *openPayment) error {
	record := paymentRecord{Digest: digest, ID: open.id(), Nonce: open.Nonce}
	return writeDurably(ctx, r.store, put(namePrefix+open.Name, record), put(open.key(), open))
}

func (r paymentRecords) erase(ctx context.Context, open *openPayment) error {
	return writeDurably(ctx, r.store, payment.Change{Key: namePrefix + open.Name}, payment.Change{Key: open.key()})
}

func (r paymentRecords) setInDoubt(ctx context.Context, open *openPayment, inDoubt bool) error {
	if open.InDoubt == inDoubt {
		return nil
	}
	open.InDoubt = inDoubt
	return writeDurably(ctx, r.store, put(open.key(), open))
}

// settle must be called in the order of the nonces.
func (r paymentRecords) settle(ctx context.Context, open *openPayment, result outcome) error {
	record, _, err := r.named(open.Name)
	if err != nil {
		return err
	}
	record.Outcome = result
	changes := []payment.Change{put(namePrefix+open.Name, record), {Key: open.key()}}
	if result == paid {
		changes = append(changes, put(paidKey, open.Nonce+1))
	}
	return writeDurably(ctx, r.store, changes...)
}

func put(key string, value any) payment.Change {
	raw, _ := chain.Marshal(value) // numbers, strings and bytes always encode
	return payment.Change{Key: key, Value: raw}
}

// writeDurably makes all changes or none. It outlasts ctx, so that the next call finds what this one has done.
func writeDurably(ctx context.Context, st store.Store, changes ...payment.Change) error {
	return payment.InStore(st).Write(env.WithoutCancel(ctx), changes)
}
