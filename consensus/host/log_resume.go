package host

import (
	"context"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// After a restart a DurableMachine is ahead of what the rules know to be committed, until a quorum
// commits again. If that quorum needs a member which needs a snapshot, the snapshot cannot wait for
// the commit. The rules report entries only once they are durable, so the log has those that the
// machine has applied, and they lead to its position.

// resumedWanted reports whether a member waits for a snapshot that snapshotResumed can take.
func (a *logApp) resumedWanted(tx *stm.Tx) bool {
	wanted := a.snapshots.Wanted(tx)
	return wanted > 0 && wanted <= a.resumed.Get(tx) && a.core.Applied.Get(tx) < a.resumed.Get(tx) &&
		a.roster.Get(tx).Version > 0 && a.core.Leadership.Get(tx).Term > 0
}

// snapshotResumed stores the state with which the machine has started, and compacts nothing. If the
// log cannot be read now, or does not lead to that state, it only pauses.
func (a *logApp) snapshotResumed(ctx context.Context, transfers *registry.Scope) error {
	core := a.core
	tail, _ := core.ReadTail(ctx, core.Applied.Load(ctx)) // empty after an error
	var at logPosition
	var view SnapshotView
	err := a.call(ctx, func(ctx context.Context) (err error) {
		if at = a.position; at.Index >= a.resume || at.Index+1 < tail.First || tail.First+uint64(len(tail.Entries)) <= a.resume {
			return nil
		}
		for next := at.Index + 1; next <= a.resume && err == nil; next++ {
			err = at.advance(a.store, next, tail.Entries[next-tail.First])
		}
		if err == nil && at.LastCommand == a.resume {
			view, err = a.snapshots.OpenView(ctx)
		}
		return err
	})
	if err != nil {
		return err
	}
	if view == nil {
		return env.Sleep(ctx, a.config.Log.Heartbeat)
	}
	at.CommitTerm = max(at.CommitTerm, core.Leadership.Load(ctx).Term) // it learned of the commit no later
	return a.persist(ctx, at, view, transfers)
}
