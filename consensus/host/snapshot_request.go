package host

import (
	"context"
	"errors"
	"fmt"
)

// Snapshot stores the application's state now, or syncs a [DurableMachine]. It returns a log index or
// height, at least that applied before the call, up to which a restart applies nothing again.
//
//go:noinline
func (r *Replica) Snapshot(ctx context.Context) (uint64, error) {
	if l := replicaOf(r).Log(); l != nil {
		return l.snapshotNow(ctx)
	}
	return 0, fmt.Errorf("%w: only a log takes snapshots on request", errors.ErrUnsupported)
}
