package journal

import (
	"context"
	"slices"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// lazyStore is a store with operations that wait for the next batch, and take effect before it.
type lazyStore struct {
	store.Store
	waiting *stm.Var[*lazyOps]
	writing *stm.Var[bool] // operations are taken and not yet queued, so no batch may overtake them
}

// lazyOps is an immutable list, with the newest first.
type lazyOps struct {
	ops   []store.Op
	bytes int // with the older ones
	older *lazyOps
}

const lazyBytesMax = 4 << 20

func newLazyStore(st store.Store) lazyStore {
	return lazyStore{st, stm.NewVar[*lazyOps](nil).Label("journal"), stm.NewVar(false).Label("journal write")}
}

// opBytes is at least what an operation counts for in a batch.
func opBytes(op store.Op) int { return 64 + len(op.Key) + len(op.Value) }

func (s lazyStore) add(tx *stm.Tx, ops []store.Op) {
	list := &lazyOps{ops: ops, older: s.waiting.Get(tx)}
	if list.older != nil {
		list.bytes = list.older.bytes
	}
	for _, op := range ops {
		list.bytes += opBytes(op)
	}
	s.waiting.Set(tx, list)
}

func (s lazyStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if err := b.Freeze(); err != nil {
		return nil, err
	}
	list, err := stm.Query(ctx, func(tx *stm.Tx) *lazyOps {
		tx.Check(!s.writing.Get(tx))
		list := s.waiting.Get(tx)
		if list != nil {
			s.waiting.Set(tx, nil)
			s.writing.Set(tx, true)
		}
		return list
	})
	if err != nil {
		return nil, err
	}
	if list == nil {
		return s.Store.Apply(ctx, b, d)
	}
	defer func() { // never waits, so it cannot fail
		stm.Commit(ctx, func(tx *stm.Tx) { s.writing.Set(tx, false) })
	}()
	return s.applyAfter(ctx, list, b, d)
}

// applyAfter writes the list and b in as few batches as possible. b stays atomic.
func (s lazyStore) applyAfter(ctx context.Context, list *lazyOps, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	newestFirst := make([][]store.Op, 0, 8)
	for ; list != nil; list = list.older {
		newestFirst = append(newestFirst, list.ops)
	}
	merged := new(store.Batch)
	makeRoom := func(bytes int) (err error) {
		if merged.SizeBytes()+bytes > store.BatchBytesMax {
			_, err = s.Store.Apply(ctx, merged, store.Queued)
			merged = new(store.Batch)
		}
		return err
	}
	for _, ops := range slices.Backward(newestFirst) {
		for _, op := range ops {
			if err := makeRoom(opBytes(op)); err != nil {
				return nil, err
			}
			addOp(merged, op)
		}
	}
	if err := makeRoom(b.SizeBytes()); err != nil {
		return nil, err
	}
	for op := range b.Ops() {
		addOp(merged, op)
	}
	return s.Store.Apply(ctx, merged, d)
}

func addOp(b *store.Batch, op store.Op) {
	if op.Delete {
		b.Delete(op.Key)
	} else {
		b.PutShared(op.Key, op.Value)
	}
}
