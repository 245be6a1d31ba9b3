package explorer

import (
	"context"
	"encoding/binary"
	"errors"
	"strconv"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/store"
)

const (
	progressKey   = "a" // it sorts first, so clear deletes it first
	paymentPrefix = "p"
	endKey        = "q"

	listedMax  = 10
	deletesMax = 10_000 // in one batch
)

// Payment is a movement of tokens. From and To are addresses or the names of pools, such as that of the fees.
type Payment struct {
	Block    chain.BlockNo
	From, To string
	Amount   uint64
}

// blockKey begins the keys of an account's payments in a block. Newer blocks sort first.
func blockKey(account sign.PublicKey, block chain.BlockNo) []byte {
	return binary.BigEndian.AppendUint64(append([]byte(paymentPrefix), account[:]...), ^uint64(block))
}

// paymentsOf returns the transfers that package bank has recorded in a block.
func paymentsOf(block chain.Block) (payments []Payment, _ error) {
	results, err := kvledger.ResultsOf(block)
	events := results.Events
	for _, receipt := range results.Receipts {
		events = append(events, receipt.Events...)
	}
	for _, e := range events {
		if e.Kind != "transfer" || len(e.Values) != 3 {
			continue
		}
		if amount, err := strconv.ParseUint(e.Values[2], 10, 64); err == nil {
			payments = append(payments, Payment{block.Header.BlockNo(), e.Values[0], e.Values[1], amount})
		}
	}
	return payments, err
}

// save writes a block's payments and the progress in one batch, so that a crash keeps both or neither.
func (x *explorer) save(ctx context.Context, block chain.Block, at progress) error {
	payments, err := paymentsOf(block)
	if err != nil {
		return err
	}
	batch := new(store.Batch)
	for i, p := range payments {
		for _, holder := range []string{p.From, p.To} {
			var account sign.PublicKey
			if account.UnmarshalText([]byte(holder)) == nil { // a pool has no statement
				batch.Put(binary.BigEndian.AppendUint32(blockKey(account, p.Block), ^uint32(i)), encode(p))
			}
		}
	}
	batch.Put([]byte(progressKey), encode(at))
	return x.apply(ctx, batch)
}

// payments returns an account's newest payments within a range of blocks.
func (x *explorer) payments(account sign.PublicKey, within progress) (payments []Payment, _ error) {
	for entry, err := range x.store.Scan(blockKey(account, within.Tip.BlockNo), blockKey(account, within.Since)) {
		var p Payment
		if err == nil {
			err = chain.Unmarshal(entry.Value, &p)
		}
		if err != nil {
			return nil, err
		}
		if payments = append(payments, p); len(payments) == listedMax {
			break
		}
	}
	return payments, nil
}

// loadProgress returns the zero value if nothing is stored.
func (x *explorer) loadProgress() (stored progress, _ error) {
	value, err := x.store.Get([]byte(progressKey))
	switch {
	case errors.Is(err, store.ErrNotFound):
		return stored, nil
	case err != nil:
		return stored, err
	}
	err = chain.Unmarshal(value, &stored)
	return stored, err
}

// clear deletes the whole index.
func (x *explorer) clear(ctx context.Context) error {
	batch := new(store.Batch)
	for entry, err := range x.store.Scan([]byte(progressKey), []byte(endKey)) {
		if err != nil {
			return err
		}
		batch.Delete(entry.Key)
		if batch.Len() == deletesMax {
			if err := x.apply(ctx, batch); err != nil {
				return err
			}
			batch = new(store.Batch)
		}
	}
	return x.apply(ctx, batch)
}

// apply does not wait for the disk, since the index makes up for a lost batch after a restart.
func (x *explorer) apply(ctx context.Context, batch *store.Batch) error {
	ticket, err := x.store.Apply(ctx, batch, store.Visible)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

func encode[T Payment | progress](value T) []byte {
	encoded, _ := chain.Marshal(value) // these types always encode
	return encoded
}
