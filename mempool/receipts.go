package mempool

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
	"github.com/synodkit/synod/store"
)

// The package comment describes these keys.
const (
	receiptPrefix      = "mempool-progress/ended/"
	receiptOrderPrefix = "mempool-progress/ended-order/"
	receiptCountKey    = "mempool-progress/ended-count"
)

const (
	receiptsMax    = 2_000_000
	receiptIDBytes = 20 // a collision would only turn a refusal into a doubt
)

// receipts stores the IDs of ended journal entries that have run, or may have. The ledger refuses such a
// transaction when its client sends it again, which must not look like a failure. A receipt says only
// "may have run", so no rollback, pruning or replaced chain can make it false. A pool with an Index asks
// that instead, and has no receipts.
type receipts struct {
	store     store.Store
	unwritten *stm.Var[persist.Trie[chain.Hash, struct{}]] // queued, and not visible in the store yet

	// These are private to Open, and then to the journal task.
	count uint64 // ever written
	most  uint64 // that are kept; at least batchOpsMax, since add reads what earlier batches have written
}

func loadReceipts(s store.Store) (*receipts, error) {
	r := &receipts{store: s, most: receiptsMax}
	r.unwritten = stm.NewVar(persist.Trie[chain.Hash, struct{}]{}).Label("mempool.journal.receipts")
	value, err := r.get([]byte(receiptCountKey))
	switch {
	case err != nil || value == nil:
		return r, err
	case len(value) != 8:
		return nil, &CorruptError{[]byte(receiptCountKey), errKey}
	}
	r.count = binary.BigEndian.Uint64(value)
	return r, nil
}

// get returns nil for a missing key.
func (r *receipts) get(key []byte) ([]byte, error) {
	value, err := r.store.Get(key)
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return nil, fmt.Errorf("mempool: reading the receipts: %w", err)
	}
	return value, nil
}

func receiptKey(shortID []byte) []byte { return append([]byte(receiptPrefix), shortID...) }

func receiptOrderKey(number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(receiptOrderPrefix), number)
}

// mayHave reports whether a transaction has a receipt. A failed read cannot rule that out.
func (r *receipts) mayHave(ctx context.Context, id chain.Hash) bool {
	if _, queued := r.unwritten.Load(ctx).Get(id); queued {
		return true
	}
	value, err := r.get(receiptKey(id[:receiptIDBytes]))
	return err != nil || value != nil
}

// add puts receipts into a batch, with the deletion of the oldest beyond the limit.
func (r *receipts) add(batch *store.Batch, ids []chain.Hash) error {
	// The deletions come first, or one could remove a receipt that this batch renews.
	for number := max(r.count, r.most); number < r.count+uint64(len(ids)); number++ {
		if err := r.drop(batch, number-r.most); err != nil {
			return err
		}
	}
	for _, id := range ids {
		batch.Put(receiptKey(id[:receiptIDBytes]), binary.BigEndian.AppendUint64(nil, r.count))
		batch.Put(receiptOrderKey(r.count), id[:receiptIDBytes])
		r.count++
	}
	batch.Put([]byte(receiptCountKey), binary.BigEndian.AppendUint64(nil, r.count))
	return nil
}

// drop deletes the receipt with a number, unless its transaction has got a newer one.
func (r *receipts) drop(batch *store.Batch, number uint64) error {
	shortID, err := r.get(receiptOrderKey(number))
	if err != nil {
		return err
	}
	newest, err := r.get(receiptKey(shortID))
	if bytes.Equal(newest, binary.BigEndian.AppendUint64(nil, number)) {
		batch.Delete(receiptKey(shortID))
	}
	batch.Delete(receiptOrderKey(number))
	return err
}

// keepReceipt queues the receipt of an entry. It must come before the entry's end, or a crash could lose both.
func (j *journal[X]) keepReceipt(tx *stm.Tx, l *local[X]) {
	if r := j.receipts; r != nil {
		r.unwritten.Set(tx, r.unwritten.Get(tx).Set(l.item.id, struct{}{}))
		_, _ = j.queue.Put(tx, change[X]{l, putReceipt}) // never full, never closed
	}
}
