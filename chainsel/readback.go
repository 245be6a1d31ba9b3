package chainsel

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/store"
)

var errUnreadable = errors.New("chainsel: a new snapshot does not read back, so older ones and their blocks stay; check Config.Encode and Decode")

// keepIfReadable is like keep, but first decodes a snapshot that the chain will depend on. Config.Encode
// cannot report a failure, and two snapshots that do not decode would leave a store that never opens.
// Such a snapshot is traced and deleted, and the older ones and their blocks stay.
func (k *keeper[S]) keepIfReadable(ctx context.Context, s *snapshot[S]) error {
	written := k.write(ctx, s)
	if written.Err == nil {
		written.Err = k.readBack(ctx, written)
	}
	if !errors.Is(written.Err, errUnreadable) { // any other failure ends the task
		return k.commit(ctx, s, written)
	}
	k.emit(ctx, Event{Snapshot: snapshotUnusable, Block: s.at, Err: written.Err})
	b := new(store.Batch)
	k.disk.Drop(b, s.at.BlockNo) // a snapshot from the end of a run may have this number, and has then lost its chunks
	if err := applied(ctx, k.disk.Store, b, store.Visible); err != nil {
		return fmt.Errorf("chainsel: deleting a snapshot: %w", err)
	}
	return k.disk.Sweep(ctx)
}

// readBack decodes a snapshot if a restart will need it, because the first blocks are gone or will be.
// The error is errUnreadable unless the store or the ledger has failed.
func (k *keeper[S]) readBack(ctx context.Context, written disk.Snapshot) error {
	if k.states != nil {
		return nil
	}
	if k.cfg.Retain == 0 {
		if ends, _, err := k.disk.Ends(); err != nil || ends.Base == 0 {
			return err
		}
	}
	if err := applied(ctx, k.disk.Store, new(store.Batch), store.Visible); err != nil { // the chunks were only queued
		return err
	}
	_, err := restored(ctx, k.cfg, k.disk, written)
	if err != nil && !isReadFailure(err) {
		return fmt.Errorf("%w: %w", errUnreadable, err)
	}
	return err
}
