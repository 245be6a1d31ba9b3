package pebble

import (
	"context"
	"errors"
	"iter"

	"github.com/synodkit/synod/internal/ownguard"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// DB is an open store. It implements [store.Store].
type DB struct {
	impl  databaseMethods
	marks ownguard.Marks
}

// databaseMethods hides pebble's generic types, which every importer would otherwise compile again.
type databaseMethods interface {
	Disk() *store.Disk
	Dir() string
	Failed(tx *stm.Tx) error
	Get(key []byte) ([]byte, error)
	Scan(from, to []byte) iter.Seq2[store.Entry, error]
	Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error)
	Close() error
	Stats() (Stats, error)
	Reclaim(ctx context.Context) error
}

// Open opens the store in dir, making it if dir does not exist or is empty, as a resource of s, which is closed in its turn when the
// scope ends. Its writer is a daemon of s.
//
// The error is ErrLocked, ErrCorrupt, ErrForeign or ErrVersion, wrapped with the directory, or the disk's. In none of these
// cases has anything in dir been changed but a lock file: an existing store is first read without writing.
//
//go:noinline
func Open(s *registry.Scope, dir string, cfg Config) (*DB, error) {
	db, err := openInScope(s, dir, cfg)
	if err != nil {
		return nil, err
	}
	return &DB{impl: db}, nil
}

// Disk implements [store.Store], with [DB.Dir], [DB.Failed], [DB.DiskSpace] and [DB.Reclaim].
func (db *DB) Disk() *store.Disk { return db.impl.Disk() }

// Dir is the store's directory, with symbolic links resolved.
func (db *DB) Dir() string { return db.impl.Dir() }

// Failed is the reason why the store has failed, or nil: something to wait for.
func (db *DB) Failed(tx *stm.Tx) error { return db.impl.Failed(tx) }

// Get implements [store.Store].
func (db *DB) Get(key []byte) ([]byte, error) {
	value, err := db.impl.Get(key)
	if errors.Is(err, store.ErrNotFound) {
		return nil, db.marks.Explain(key, err)
	}
	return value, err
}

// Scan implements [store.Store].
func (db *DB) Scan(from, to []byte) iter.Seq2[store.Entry, error] { return db.impl.Scan(from, to) }

// Apply implements [store.Store]. The batch waits in the queue until the writer takes it, with all others there, for one commit.
func (db *DB) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	return db.impl.Apply(ctx, b, d)
}

// Close implements [store.Store]. Of a failed store it reports the failure.
func (db *DB) Close() error { return db.impl.Close() }

// Stats returns the current figures, or the error of a closed or failed store.
func (db *DB) Stats() (Stats, error) { return db.impl.Stats() }
