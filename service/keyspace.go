package service

import (
	"context"
	"iter"

	"github.com/synodkit/synod/store"
)

// keyspace is the part of a store under a prefix. Unlike the result of store.Under, it shows both.
type keyspace struct {
	store  store.Store
	prefix string
}

// part hides the store's own prefix, which may leave no room below store.PrefixBytesMax. A service's keys
// fit store.KeyBytesMax with their prefixes, so they need none.
func (k keyspace) part() store.Store { return store.Under(struct{ store.Store }{k.store}, k.prefix) }

func (k keyspace) Get(key []byte) ([]byte, error) { return k.part().Get(key) }

func (k keyspace) Scan(from, to []byte) iter.Seq2[store.Entry, error] { return k.part().Scan(from, to) }

func (k keyspace) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	return k.part().Apply(ctx, b, d)
}

func (k keyspace) Disk() *store.Disk { return k.store.Disk() }

// Close leaves the store to its owner.
func (keyspace) Close() error { return nil }

// batchWriter writes any number of changes to a store, in batches of about limit bytes.
type batchWriter struct {
	store store.Store
	limit int
	batch *store.Batch
}

func newBatchWriter(st store.Store) *batchWriter { return &batchWriter{st, 1 << 20, new(store.Batch)} }

// put keeps the value. A nil value deletes the key.
func (w *batchWriter) put(ctx context.Context, key string, value []byte) error {
	if value == nil {
		w.batch.Delete([]byte(key))
	} else {
		w.batch.PutShared([]byte(key), value)
	}
	if w.batch.SizeBytes() < w.limit {
		return nil
	}
	return w.flush(ctx, store.Visible)
}

// clear deletes the keys that begin with a byte.
func (w *batchWriter) clear(ctx context.Context, section byte) error {
	return w.clearRange(ctx, []byte{section}, []byte{section + 1})
}

func (w *batchWriter) clearRange(ctx context.Context, from, to []byte) error {
	for e, err := range w.store.Scan(from, to) {
		if err == nil {
			err = w.put(ctx, string(e.Key), nil)
		}
		if err != nil {
			return err
		}
	}
	return w.flush(ctx, store.Visible)
}

func (w *batchWriter) flush(ctx context.Context, d store.Durability) error {
	ticket, err := w.store.Apply(ctx, w.batch, d)
	w.batch = new(store.Batch)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}
