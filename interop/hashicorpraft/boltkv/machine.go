package boltkv

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"runtime"
	"strconv"
	"time"

	"go.etcd.io/bbolt"

	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/store"
)

const valueBytesMax = 4 << 20

const (
	valuesBucket  = "values"
	recordsBucket = "records" // the replica's
	stagingBucket = "staging" // holds the new valuesBucket during a restore
)

// Command sets or deletes a key. Its result is the previous value.
type Command struct {
	Key    string
	Value  []byte
	Delete bool
}

// Machine is the replicated map.
type Machine struct {
	db *bbolt.DB
	tx *bbolt.Tx // open from the first Apply until Commit
}

var (
	_ service.Machine[Command, []byte] = (*Machine)(nil)
	_ service.Durable                  = (*Machine)(nil)
	_ service.Discarder                = (*Machine)(nil)
)

// Open opens or creates the database in a file.
func Open(file string) (*Machine, error) {
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{Timeout: time.Second, InitialMmapSize: mapBytes()})
	if err != nil {
		return nil, fmt.Errorf("boltkv: opening %s: %w", file, err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		for _, name := range []string{valuesBucket, recordsBucket, stagingBucket} {
			if _, err := tx.CreateBucketIfNotExists([]byte(name)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &Machine{db: db}, nil
}

// mapBytes returns the address space to reserve. bbolt cannot enlarge its map while a read transaction is open,
// so with a small one a snapshot would hold up commands and reads.
func mapBytes() int {
	if strconv.IntSize == 32 || runtime.GOOS == "windows" { // Windows makes the file as large as the map
		return 256 << 20
	}
	return min(64<<30, math.MaxInt)
}

// Close closes the database.
func (m *Machine) Close() error { return m.db.Close() }

// Get returns a copy of a key's value, or nil if it has none. After Replica.Barrier it is linearizable.
func (m *Machine) Get(key string) (value []byte, err error) {
	err = m.db.View(func(tx *bbolt.Tx) error {
		value = bytes.Clone(tx.Bucket([]byte(valuesBucket)).Get([]byte(key)))
		return nil
	})
	return value, err
}

// writable returns a bucket of the open transaction, which it begins if there is none.
func (m *Machine) writable(bucket string) (_ *bbolt.Bucket, err error) {
	if m.tx == nil {
		if m.tx, err = m.db.Begin(true); err != nil {
			return nil, err
		}
	}
	return m.tx.Bucket([]byte(bucket)), nil
}

// validate refuses what bbolt or a restore would. Their error would stop every member, at every start.
func (c Command) validate() error {
	if len(c.Key) == 0 || len(c.Key) > bbolt.MaxKeySize {
		return fmt.Errorf("boltkv: the key has %d bytes, it must have 1 to %d", len(c.Key), bbolt.MaxKeySize)
	}
	if len(c.Value) > valueBytesMax {
		return fmt.Errorf("boltkv: the value has %d bytes, limit is %d", len(c.Value), valueBytesMax)
	}
	return nil
}

// Apply implements service.Machine.
func (m *Machine) Apply(_ context.Context, _ uint64, c Command) ([]byte, error) {
	if err := c.validate(); err != nil {
		return nil, service.Reject(err)
	}
	values, err := m.writable(valuesBucket)
	if err != nil {
		return nil, err
	}
	previous := bytes.Clone(values.Get([]byte(c.Key)))
	if c.Delete {
		return previous, values.Delete([]byte(c.Key))
	}
	if c.Value == nil { // bbolt would return it as nil before the commit, and as empty afterwards
		c.Value = []byte{}
	}
	return previous, values.Put([]byte(c.Key), c.Value)
}

// Commit implements service.Durable.
func (m *Machine) Commit(ctx context.Context, records []store.Op) error {
	bucket, err := m.writable(recordsBucket)
	if err != nil {
		return err
	}
	defer m.DiscardUncommitted(ctx)
	for _, op := range records {
		if op.Delete {
			err = bucket.Delete(op.Key)
		} else {
			err = bucket.Put(op.Key, op.Value)
		}
		if err != nil {
			return err
		}
	}
	return m.tx.Commit()
}

// DiscardUncommitted implements service.Discarder. Without it, Close would wait for an interrupted transaction.
func (m *Machine) DiscardUncommitted(context.Context) {
	if m.tx != nil {
		_ = m.tx.Rollback() // it fails only if the transaction has ended
		m.tx = nil
	}
}

// Records implements service.Durable.
func (m *Machine) Records(context.Context) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		tx, err := m.db.Begin(false)
		if err != nil {
			yield(store.Entry{}, err)
			return
		}
		defer tx.Rollback()
		cursor := tx.Bucket([]byte(recordsBucket)).Cursor()
		for key, value := cursor.First(); key != nil; key, value = cursor.Next() {
			if !yield(store.Entry{Key: bytes.Clone(key), Value: bytes.Clone(value)}, nil) {
				return
			}
		}
	}
}

// Sync implements service.Durable. bbolt has synced each commit. Its option NoSync would not do, since a loss of
// power could then leave a part of one.
func (m *Machine) Sync(context.Context) error { return nil }
