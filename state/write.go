package state

import (
	"context"
	"errors"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// batchBytes is the size at which a batch is handed to the store.
const batchBytes = 1 << 20

// write runs f as the only writer, after cleaning up behind a write that failed.
func (db *DB) write(ctx context.Context, f func() error) error {
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(!db.writing.Get(tx))
		db.writing.Set(tx, true)
		return nil
	})
	if err != nil {
		return &StorageError{"waiting to write", err}
	}
	defer func() { // also after a cancellation, or no writer would ever get the lock again
		stm.Commit(ctx, func(tx *stm.Tx) { db.writing.Set(tx, false) })
	}()
	if !db.clean {
		if err := db.repair(ctx); err != nil {
			return err
		}
	}
	err = f()
	// Only a *StorageError can leave half a version behind. Other errors reject the input.
	db.clean = !errors.As(err, new(*StorageError))
	return err
}

// writer adds or deletes one version in as many batches as that takes.
type writer struct {
	db    *DB
	batch *store.Batch
}

// begin starts with the record that lets repair find the pages of v after a crash.
func (db *DB) begin(v version) *writer {
	w := &writer{db, new(store.Batch)}
	w.batch.PutShared(db.versionKey(v.seq), v.encode(partial))
	return w
}

// flush applies the batch, waits until it has reached d, and starts the next one.
func (w *writer) flush(ctx context.Context, d store.Durability) error {
	if w.batch.Len() > 0 {
		if err := w.db.keys.Write(); err != nil {
			return &StorageError{"writing", err}
		}
	}
	ticket, err := w.db.store.Apply(ctx, w.batch, d)
	if err == nil {
		err = ticket.Wait(env.WithoutCancel(ctx)) // the next writer must see every accepted batch
	}
	if err != nil {
		return &StorageError{"writing", err}
	}
	w.batch = new(store.Batch)
	return nil
}

// flushIfFull bounds a batch. It needs no sync: the store keeps batches in order, so the last one of
// a version makes them all durable.
func (w *writer) flushIfFull(ctx context.Context) error {
	if w.batch.SizeBytes() < batchBytes {
		return nil
	}
	return w.flush(ctx, store.Visible)
}

// add stores v after all other versions.
func (db *DB) add(ctx context.Context, v version, d store.Durability) error {
	var previous *node
	if n := len(db.versions); n > 0 {
		previous = db.versions[n-1].root
	}
	db.lastSeq++
	v.seq = db.lastSeq
	w := db.begin(v)
	if err := w.save(ctx, v.root, previous, v.seq); err != nil {
		return err
	}
	// This record replaces the partial one of begin, and is the point at which the version exists.
	w.batch.PutShared(db.versionKey(v.seq), v.encode(v.status))
	if err := w.flush(ctx, d); err != nil {
		return err
	}
	db.locked(func() { db.versions = append(db.versions, v) })
	db.release(v.root)
	return nil
}

// save writes the pages below n that previous lacks. Parents go first, so that whatever a crash
// leaves is reachable from the root.
func (w *writer) save(ctx context.Context, n, previous *node, seq uint64) error {
	if n == nil || n.id() == previous.id() {
		return nil
	}
	if held, err := w.db.holdsDeeper(previous, n); held || err != nil {
		return err
	}
	p, err := w.db.page(n)
	if err != nil {
		return err
	}
	// An older version may have this page too. Its births must stay, or pruning this version would
	// delete a page that is in use (see prune.go).
	births, _, err := w.db.readRecord(n)
	if err != nil {
		return err
	}
	w.batch.PutShared(w.db.pageKey(n), appendPage(appendBirths(nil, append(births, seq)), p))
	if err := w.flushIfFull(ctx); err != nil {
		return err
	}
	before, err := w.db.counterparts(previous)
	for i := 0; err == nil && i < len(p.children); i++ {
		err = w.save(ctx, p.children[i], before[i], seq)
	}
	return err
}

// release moves the pages of a stored tree into the cache. Trees that share them let go of them too.
func (db *DB) release(n *node) {
	if n == nil {
		return
	}
	if p := n.unsaved.Load(); p != nil { // below a page that was released, all are
		for _, child := range p.children {
			db.release(child)
		}
		db.cache.put(n, p)
		n.unsaved.Store(nil)
	}
}
