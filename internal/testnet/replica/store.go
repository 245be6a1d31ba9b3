package replica

import (
	"context"
	"io"

	"github.com/synodkit/synod/store"
)

// Checkpoint writes a checkpoint of the store to w while the node goes on.
func (r *Replica) Checkpoint(ctx context.Context, w io.Writer) error {
	_, err := store.WriteCheckpoint(ctx, w, r.store)
	return err
}
