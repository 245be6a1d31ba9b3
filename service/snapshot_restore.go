package service

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/store"
)

// RestoreSnapshot implements host.Snapshotter. It changes nothing unless the header fits this program.
func (a *applier) RestoreSnapshot(ctx context.Context, index uint64, r io.Reader) error {
	read := &snapshotReader{from: r}
	buffered := bufio.NewReader(read)
	h, err := readSnapshotHeader(buffered, a.supported)
	if err := cmp.Or(err, a.state.accepts(h.parts)); err != nil {
		return err
	}
	if err := a.reservation.confirm(ctx); err != nil {
		return err
	}
	if err := a.beginRestore(ctx); err != nil {
		return err
	}
	if err := a.auditor.Without(ctx, func() error { return a.state.restore(ctx, h, buffered) }); err != nil {
		return err
	}
	if read.err != nil { // the machine may have taken that for the end
		return read.err
	}
	a.meter.sizeRecorder(ctx)(ctx, read.bytes)
	a.locked.fencedBackup = h.fenced
	a.resume(ctx, h.position, h.records)
	for _, record := range h.records {
		a.noteSession(record.Session, record)
	}
	if err := a.commitAllButLastPart(ctx); err != nil {
		return err
	}
	if err := a.commit(ctx, index); err != nil || a.durable == nil {
		return err
	}
	if err := a.deleteForeignRecords(ctx, h.records); err != nil {
		return err
	}
	if err := a.durable.Sync(ctx); err != nil {
		return err
	}
	return a.restoring.set(ctx, false)
}

// snapshotReader counts the bytes of a snapshot, and keeps the first error other than io.EOF.
type snapshotReader struct {
	from  io.Reader
	bytes int64
	err   error
}

func (r *snapshotReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.bytes += int64(n)
	if err != io.EOF {
		r.err = cmp.Or(r.err, err)
	}
	return n, err
}

// beginRestore makes a Durable machine count as empty, so that an interrupted restore is repeated.
func (a *applier) beginRestore(ctx context.Context) error {
	if a.durable == nil {
		return nil
	}
	if again, err := a.restoring.isSet(); again || err != nil { // a partly restored database may lack its tables
		return err
	}
	if err := a.restoring.set(ctx, true); err != nil {
		return err
	}
	for _, record := range a.locked.sessions.Records() {
		a.noteSession(record.Session, nil)
	}
	if err := a.commitAllButLastPart(ctx); err != nil {
		return err
	}
	if err := a.commitRecords(ctx, store.Op{Key: []byte(positionRecord), Delete: true}); err != nil {
		return err
	}
	return a.durable.Sync(ctx)
}

// deleteForeignRecords follows a restore. A snapshot that is a dump of a whole database has brought along
// the records of its source, which need not be those in its header.
func (a *applier) deleteForeignRecords(ctx context.Context, restored []*session.Record) error {
	if !a.hasOwnDatabase() {
		return nil
	}
	wanted := map[string]bool{positionRecord: true}
	for _, r := range restored {
		wanted[sessionRecords+string(r.Session[:])] = true
	}
	for e, err := range a.durable.Records(ctx) {
		if err != nil {
			return err
		}
		if !wanted[string(e.Key)] {
			a.locked.changes = append(a.locked.changes, store.Op{Key: bytes.Clone(e.Key), Delete: true})
		}
	}
	if err := a.commitAllButLastPart(ctx); err != nil || len(a.locked.changes) == 0 {
		return err
	}
	return a.commitRecords(ctx)
}

// A transaction on the user's database takes no further record of a restore, and no further log entry, once
// it has so many records or bytes of them.
const (
	commitRecordsEnough = 1024
	commitBytesEnough   = 1 << 20
)

// commitAllButLastPart commits the changes of a restore in parts, and leaves the last part to the caller.
// The restoreMark makes that safe. The parts are sorted, which keeps a B-tree's work linear.
func (a *applier) commitAllButLastPart(ctx context.Context) error {
	if !a.hasOwnDatabase() {
		return nil
	}
	changes := a.locked.changes
	slices.SortStableFunc(changes, func(x, y store.Op) int { return bytes.Compare(x.Key, y.Key) })
	a.locked.changes = nil
	size := 0
	for _, op := range changes {
		if len(a.locked.changes) >= commitRecordsEnough || size >= commitBytesEnough {
			if err := cmp.Or(a.commitRecords(ctx), ctx.Err()); err != nil {
				return err
			}
			size = 0
		}
		a.locked.changes = append(a.locked.changes, op)
		size += len(op.Value)
	}
	return nil
}

const machineRestoreKey = "machine-restore"

// restoreMark is set in the replica's own store while the user's database is being restored. The records in
// that database prove nothing meanwhile, since the snapshot may hold some. The zero value is never set.
type restoreMark struct{ store store.Store }

func (m restoreMark) isSet() (bool, error) {
	if m.store == nil {
		return false, nil
	}
	return hasKey(m.store, machineRestoreKey)
}

func (m restoreMark) set(ctx context.Context, underWay bool) error {
	if m.store == nil {
		return nil
	}
	w := newBatchWriter(m.store)
	if underWay {
		w.batch.Put([]byte(machineRestoreKey), []byte{1})
	} else {
		w.batch.Delete([]byte(machineRestoreKey))
	}
	return w.flush(ctx, store.Durable)
}
