package boltkv

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/synodkit/synod/service"
)

// A transaction keeps its changes in memory, so a restore uses many.
const (
	restoreBatchBytes = 8 << 20
	rowOverheadBytes  = 128
)

// OpenSnapshot implements service.Snapshotter.
func (m *Machine) OpenSnapshot(context.Context) (service.View, error) {
	tx, err := m.db.Begin(false)
	if err != nil {
		return nil, err
	}
	return view{tx}, nil
}

// view is a read transaction. It is no host.RepeatableView, since that would stay open during a transfer to a
// slow member, and bbolt reuses no page meanwhile.
type view struct{ tx *bbolt.Tx }

// Save writes the rows in order, and an empty key at the end. Unlike a copy of the file, that is canonical.
func (v view) Save(_ context.Context, to io.Writer) error {
	w := bufio.NewWriter(to)
	err := v.tx.Bucket([]byte(valuesBucket)).ForEach(func(key, value []byte) error { return writeFields(w, key, value) })
	if err != nil {
		return err
	}
	if err := writeFields(w, []byte{}); err != nil {
		return err
	}
	return w.Flush()
}

func (v view) Release() { _ = v.tx.Rollback() } // it fails only if the transaction has ended

// RestoreSnapshot implements service.Snapshotter. It fills another bucket and then swaps the two, so Get sees
// the old or the new state.
func (m *Machine) RestoreSnapshot(ctx context.Context, from io.Reader) error {
	if err := m.db.Update(resetStaging); err != nil {
		return err
	}
	r := bufio.NewReader(from)
	for done := false; !done; {
		err := m.db.Update(func(tx *bbolt.Tx) (err error) {
			done, err = readBatch(r, tx.Bucket([]byte(stagingBucket)).Bucket([]byte(valuesBucket)))
			return errors.Join(err, ctx.Err())
		})
		if err != nil {
			return fmt.Errorf("boltkv: restoring a snapshot: %w", err)
		}
	}
	return m.db.Update(func(tx *bbolt.Tx) error {
		if err := tx.DeleteBucket([]byte(valuesBucket)); err != nil {
			return err
		}
		return tx.MoveBucket([]byte(valuesBucket), tx.Bucket([]byte(stagingBucket)), nil)
	})
}

// resetStaging replaces what an interrupted restore has left by an empty bucket.
func resetStaging(tx *bbolt.Tx) error {
	staging := tx.Bucket([]byte(stagingBucket))
	if err := staging.DeleteBucket([]byte(valuesBucket)); err != nil && !errors.Is(err, bolterrors.ErrBucketNotFound) {
		return err
	}
	_, err := staging.CreateBucket([]byte(valuesBucket))
	return err
}

// readBatch reports whether it has reached the end of the snapshot.
func readBatch(r *bufio.Reader, into *bbolt.Bucket) (done bool, _ error) {
	into.FillPercent = 0.9 // the keys ascend, so the default would leave every page half empty
	for size := 0; size < restoreBatchBytes; {
		key, err := readField(r, bbolt.MaxKeySize)
		if err != nil {
			return false, err
		}
		if len(key) == 0 {
			return true, nil
		}
		value, err := readField(r, valueBytesMax)
		if err != nil {
			return false, err
		}
		if err := into.Put(key, value); err != nil {
			return false, err
		}
		size += rowOverheadBytes + len(key) + len(value)
	}
	return false, nil
}

func writeFields(w *bufio.Writer, fields ...[]byte) error {
	for _, field := range fields {
		if _, err := w.Write(binary.AppendUvarint(w.AvailableBuffer(), uint64(len(field)))); err != nil {
			return err
		}
		if _, err := w.Write(field); err != nil {
			return err
		}
	}
	return nil
}

func readField(r *bufio.Reader, limit uint64) ([]byte, error) {
	size, err := binary.ReadUvarint(r)
	if err != nil {
		return nil, err
	}
	if size > limit {
		return nil, fmt.Errorf("a field has %d bytes, limit is %d", size, limit)
	}
	field := make([]byte, size)
	_, err = io.ReadFull(r, field)
	return field, err
}
