package replica

import (
	"context"
	"io"

	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/store"
)

// openGuard refuses a validator's store that has lost data.
func (r *Replica) openGuard(ctx context.Context) (err error) {
	if r.cfg.GuardFile == "" || !r.prepared.CanVote() {
		return nil
	}
	r.guard, err = recovery.OpenGuard(ctx, r.cfg.GuardFile, r.store, r.cfg.Keys.Leader.Public())
	return err
}

// Checkpoint writes a checkpoint of the store to w while the node goes on.
func (r *Replica) Checkpoint(ctx context.Context, w io.Writer) error {
	_, err := store.WriteCheckpoint(ctx, w, r.store)
	return err
}
