package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Errors of [Restore] and [CheckRestored].
var (
	ErrNotEmpty          = errors.New("store: not empty")
	ErrRestoreIncomplete = errors.New("store: a restore did not finish; restore it again")
	ErrRestored          = errors.New("store: restored from a checkpoint, so it may lack votes and signatures made " +
		"since (see package node/recovery, or store.AcceptRestored)")
)

const (
	restoredKey     = "store/restored"
	restoreStarted  = "started"
	restoreFinished = "finished"
	bulkBytes       = 1 << 20 // usual size of a batch during a restore
)

// Restore fills st from a checkpoint and marks it as restored. Nodes, signers and rule tables refuse
// a marked store, because a validator that forgot a vote could vote twice.
//
// The store must be unused, and either empty or still marked by an earlier Restore, whose entries
// are replaced. Otherwise the error is [ErrNotEmpty] and nothing changes. After a crash or any other
// error, call Restore again.
func Restore(ctx context.Context, st Store, r io.Reader) (Summary, error) {
	if err := BeginRestore(ctx, st); err != nil {
		return Summary{}, err
	}
	w := &bulkWriter{store: st, batch: new(Batch)}
	for e, err := range st.Scan(nil, nil) {
		if err == nil {
			err = w.add(ctx, Op{Key: e.Key, Delete: true})
		}
		if err != nil {
			return Summary{}, err
		}
	}
	sum, err := readCheckpoint(ctx, r, func(e Entry) error { return w.add(ctx, Op{Key: e.Key, Value: e.Value}) })
	if err == nil {
		err = w.flush(ctx, Visible)
	}
	if err != nil {
		return sum, err
	}
	return sum, w.mark(ctx, restoreFinished)
}

// BeginRestore is the first step of [Restore]: it returns [ErrNotEmpty], or marks st as incomplete.
// Call it before a long wait for a checkpoint, so that no node starts on the empty store meanwhile.
func BeginRestore(ctx context.Context, st Store) error {
	if err := checkRestorable(st); err != nil {
		return err
	}
	w := &bulkWriter{store: st, batch: new(Batch)}
	return w.mark(ctx, restoreStarted)
}

func checkRestorable(st Store) error {
	if _, err := st.Get([]byte(restoredKey)); !errors.Is(err, ErrNotFound) {
		return err
	}
	for e, err := range st.Scan(nil, nil) {
		if err != nil {
			return err
		}
		return fmt.Errorf("%w: it holds the key %q", ErrNotEmpty, e.Key)
	}
	return nil
}

// CheckRestored returns [ErrRestored] or [ErrRestoreIncomplete] if [Restore] has marked st, and nil
// if not. Call it before relying on st as the record of what a key has signed.
func CheckRestored(st Store) error {
	mark, err := st.Get([]byte(restoredKey))
	switch {
	case errors.Is(err, ErrNotFound):
		return nil
	case err != nil:
		return err
	case string(mark) == restoreFinished:
		return ErrRestored
	}
	return ErrRestoreIncomplete
}

// AcceptRestored durably removes the mark of a finished [Restore]. This is safe only if the store's
// owner has not voted or signed since the checkpoint. For a validator that may have, use package
// node/recovery instead.
func AcceptRestored(ctx context.Context, st Store) error {
	if err := CheckRestored(st); !errors.Is(err, ErrRestored) {
		return err
	}
	w := &bulkWriter{store: st, batch: new(Batch)}
	w.batch.Delete([]byte(restoredKey))
	if err := w.flush(ctx, Durable); err != nil {
		return err
	}
	if err := CheckRestored(st); err != nil {
		return fmt.Errorf("store: the mark is on the store that was given to Under, so accept that store: %w", err)
	}
	return nil
}

// bulkWriter splits any number of operations into batches.
type bulkWriter struct {
	store Store
	batch *Batch
}

// add copies op into the next batch. It ignores an operation on the mark.
func (w *bulkWriter) add(ctx context.Context, op Op) error {
	if w.batch.Len() > 0 && w.batch.SizeBytes()+len(op.Value) > bulkBytes {
		if err := w.flush(ctx, Visible); err != nil {
			return err
		}
	}
	if string(op.Key) != restoredKey {
		w.batch.addStored(Op{Key: slices.Clone(op.Key), Value: slices.Clone(op.Value), Delete: op.Delete})
	}
	return nil
}

func (w *bulkWriter) mark(ctx context.Context, state string) error {
	w.batch.Put([]byte(restoredKey), []byte(state))
	return w.flush(ctx, Durable)
}

func (w *bulkWriter) flush(ctx context.Context, d Durability) error {
	ticket, err := w.store.Apply(ctx, w.batch, d)
	if err != nil {
		return err
	}
	w.batch = new(Batch)
	return ticket.Wait(ctx)
}
