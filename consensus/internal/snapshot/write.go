package snapshot

import (
	"context"
	"fmt"
	"io"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// batchBytes is small, because the log's writes queue behind a snapshot's.
const batchBytes = 1 << 20

// Write stores what produce writes as the snapshot at index, and returns it once it is durable.
func (s *Store) Write(ctx context.Context, index uint64, meta []byte, produce func(io.Writer) error) (*Snapshot, error) {
	if err := checkMeta(meta); err != nil {
		return nil, err
	}
	a, err := s.create(ctx, record{Manifest: Manifest{Index: index, Meta: meta}})
	if err != nil {
		return nil, err
	}
	w := &chunker{emit: func(data []byte) error {
		a.Size += uint64(len(data))
		return a.add(ctx, seal(data, a.stored))
	}}
	if err = produce(storedWriter{w}); err == nil {
		err = w.finish()
	}
	a.Digest = a.chain
	return a.finish(ctx, err)
}

// storedWriter tells a view that its bytes take room in the store. See host.SnapshotView.
type storedWriter struct{ io.Writer }

func (storedWriter) Stored() {}

// chunker cuts a stream into chunks, whose memory it gives to emit.
type chunker struct {
	emit func([]byte) error
	data []byte
	err  error
}

func (c *chunker) Write(b []byte) (written int, _ error) {
	for written < len(b) && c.err == nil {
		n := min(len(b)-written, chunkBytes-len(c.data))
		c.data, written = append(c.data, b[written:written+n]...), written+n
		if len(c.data) == chunkBytes {
			c.err, c.data = c.emit(c.data), make([]byte, 0, chunkBytes+crcBytes)
		}
	}
	return written, c.err
}

func (c *chunker) finish() error {
	if c.err != nil || len(c.data) == 0 {
		return c.err
	}
	return c.emit(c.data)
}

// appender adds chunks to a pinned snapshot. It fills one batch while the previous one is written.
type appender struct {
	*Snapshot
	batch    *store.Batch
	previous *store.Ticket
}

func (s *Store) create(ctx context.Context, first record) (*appender, error) {
	first.pins = 1
	r, err := stm.Query(ctx, func(tx *stm.Tx) record { return s.insert(tx, first) })
	return &appender{Snapshot: &Snapshot{r, s}, batch: new(store.Batch)}, err
}

// add takes ownership of the next chunk.
func (a *appender) add(ctx context.Context, sealed []byte) error {
	a.batch.PutShared(a.store.key('c', a.serial, a.stored), sealed)
	a.stored, a.chain = a.stored+1, extend(a.chain, sealed)
	if a.batch.SizeBytes() < batchBytes {
		return ctx.Err()
	}
	return a.flush(ctx)
}

func (a *appender) flush(ctx context.Context) (err error) {
	if a.previous != nil {
		if err := a.previous.Wait(ctx); err != nil {
			return err
		}
	}
	if a.previous == nil || a.state == complete {
		a.batch.Put(a.store.key('m', a.serial), a.encode())
	}
	a.store.putRecord(a.batch, a.record)
	if a.previous, err = a.store.store.Apply(ctx, a.batch, store.Durable); err != nil {
		return fmt.Errorf("snapshot: writing: %w", err)
	}
	a.batch = new(store.Batch)
	a.store.updateNow(ctx, a.serial, func(r record) record { r.stored, r.chain = a.stored, a.chain; return r })
	return nil
}

// finish completes the snapshot if err is nil. Otherwise, or if that fails, it releases it.
func (a *appender) finish(ctx context.Context, err error) (*Snapshot, error) {
	if err == nil && a.chain != a.Digest {
		a.Discard(ctx)
		err = fmt.Errorf("%w: the snapshot at %d has digest %x, its manifest says %x", ErrDamaged, a.Index, a.chain, a.Digest)
	}
	if err == nil {
		a.state, a.id = complete, a.ID()
		err = a.flush(ctx)
	}
	if err == nil {
		err = a.previous.Wait(ctx)
	}
	if err != nil {
		a.Release(ctx)
		return nil, err
	}
	a.store.updateNow(ctx, a.serial, func(r record) record { r.Manifest, r.id, r.state = a.Manifest, a.id, complete; return r })
	return a.Snapshot, nil
}
