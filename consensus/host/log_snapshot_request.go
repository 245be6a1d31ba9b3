package host

import (
	"context"

	"github.com/synodkit/synod/stm"
)

// syncRequest is a call of [Replica.Snapshot] on a [DurableMachine]. A task of the replica does the
// work, since under the caller's context a timeout could not be told from a sync that has lost data.
type syncRequest struct {
	result stm.Var[*syncResult] // nil until the sync has ended
}

type syncResult struct {
	index uint64
	err   error
}

// snapshotNow implements [Replica.Snapshot].
func (l *logDriver) snapshotNow(ctx context.Context) (index uint64, _ error) {
	a, err := l.joinedApp(ctx)
	if err != nil {
		return 0, err
	}
	if a.durable != nil {
		return a.requestSync(ctx)
	}
	return a.saveApplied(ctx)
}

// saveApplied makes the applied state durable, unless it is already, and returns its index.
func (a *logApp) saveApplied(ctx context.Context) (index uint64, _ error) {
	ready := func(tx *stm.Tx) bool {
		return a.roster.Get(tx).Version > 0 && a.core.Applied.Get(tx) >= a.resumed.Get(tx)
	}
	err := a.exclusive(ctx, ready, func() error {
		index = a.core.Applied.Load(ctx)
		saved, err := stm.Query(ctx, func(tx *stm.Tx) bool {
			latest, _ := a.snapshots.Latest(tx)
			return max(latest.Index, a.shots.compacted.Get(tx).index) >= index
		})
		if saved || err != nil {
			return err
		}
		return a.checkpoint(ctx, index, nil)
	})
	return index, err
}

// requestSync waits for a call of saveApplied that has not begun yet. Concurrent callers share one.
func (a *logApp) requestSync(ctx context.Context) (index uint64, _ error) {
	own := new(syncRequest)
	request, err := stm.Query(ctx, func(tx *stm.Tx) *syncRequest {
		if a.shots.requested.Get(tx) == nil {
			a.shots.requested.Set(tx, own)
		}
		return a.shots.requested.Get(tx)
	})
	if err != nil {
		return 0, err
	}
	return stm.Atomically(ctx, func(tx *stm.Tx) (uint64, error) {
		if result := request.result.Get(tx); result != nil {
			return result.index, result.err
		}
		stopped := a.core.Stopped.Get(tx)
		tx.Check(stopped != nil)
		return 0, stopped
	})
}

// serveSyncRequests is the task that answers requestSync.
func (a *logApp) serveSyncRequests(ctx context.Context) error {
	for {
		request, err := stm.Query(ctx, func(tx *stm.Tx) *syncRequest {
			request := a.shots.requested.Get(tx)
			tx.Check(request != nil)
			a.shots.requested.Set(tx, nil)
			return request
		})
		if err != nil {
			return err
		}
		index, err := a.saveApplied(ctx)
		if ctx.Err() != nil { // the callers learn why the replica has stopped
			return ctx.Err()
		}
		request.result.Store(ctx, &syncResult{index, err})
	}
}
