package host

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// logFetcher owns the download of a snapshot that the rules have asked for. One runs at a time, and the
// rules hear only of a stored snapshot of this cluster.
type logFetcher struct {
	config     *Config
	protocol   *logProtocol
	core       *logcore.Core
	store      *logStore
	membership *logMembership
	app        *stm.Var[*logApp]

	busy    *stm.Var[bool]
	failure *stm.Var[string] // of the last attempt
	missed  *stm.Var[uint64] // the index that the last failed attempt asked for
}

// needed reports whether the replica waits for a snapshot, which it also does between two attempts.
func (f *logFetcher) needed(tx *stm.Tx) bool {
	if f.busy.Get(tx) || f.core.Fetch.Get(tx) != nil {
		return true
	}
	missed := f.missed.Get(tx)
	return missed > 0 && f.core.Leadership.Get(tx).Known && max(f.core.Committed.Get(tx), f.core.Applied.Get(tx)) < missed
}

// fetch waits until the rules need a snapshot, and makes one attempt.
func (f *logFetcher) fetch(ctx context.Context, ask AskSnapshot) error {
	wanted, err := stm.Atomically(ctx, func(tx *stm.Tx) (*replog.FetchSnapshot, error) {
		wanted := f.core.Fetch.Get(tx)
		tx.Check(wanted != nil && !f.busy.Get(tx))
		f.core.Fetch.Set(tx, nil)
		f.busy.Set(tx, true)
		return wanted, f.core.Stopped.Get(tx)
	})
	if err != nil {
		return err
	}
	defer f.busy.Store(ctx, false)
	app := f.app.Load(ctx)
	stored, err := f.download(ctx, app.snapshots, *wanted, ask)
	if failure := stopIfStoreFailed(ctx, f.core, f.config.Store, err); failure != nil {
		return failure
	}
	if err != nil {
		f.failure.Store(ctx, err.Error())
		f.missed.Store(ctx, wanted.Index)
		return env.Sleep(ctx, f.config.Log.Heartbeat)
	}
	err = app.exclusive(ctx, nil, func() error { return app.install(ctx, stored) })
	stored.Release(ctx)
	if err != nil || app.durable == nil {
		return err
	}
	return app.exclusive(ctx, nil, func() error { return app.dropInstalled(ctx, stored.Index) })
}

// stopIfStoreFailed ends Run if storeFailure returns an error, and returns that.
func stopIfStoreFailed(ctx context.Context, core *logcore.Core, s store.Store, transfer error) error {
	failure := storeFailure(s, transfer)
	if failure == nil {
		return nil
	}
	return errors.Join(failure, stm.Do(ctx, func(tx *stm.Tx) error {
		core.Call(tx, func(context.Context) error { return failure })
		return nil
	}))
}

// dropInstalled deletes a received snapshot, of which a DurableMachine now has its own copy.
func (a *logApp) dropInstalled(ctx context.Context, index uint64) error {
	return a.call(ctx, func(ctx context.Context) error {
		if err := a.persist(ctx, a.position, nil, nil); err != nil {
			return err
		}
		return a.snapshots.RetainFrom(ctx, index+1)
	})
}

// download returns a snapshot that meets the rules' request. After a change of leader it stays with
// its source, as long as that answers and its snapshot is recent enough.
func (f *logFetcher) download(ctx context.Context, snapshots *snapshot.Keeper, wanted replog.FetchSnapshot, ask AskSnapshot) (*snapshot.Snapshot, error) {
	election := f.config.Pace.First
	stored, err := stm.Query(ctx, func(tx *stm.Tx) *snapshot.Snapshot { return snapshots.Pin(tx, wanted.Index, math.MaxUint64) })
	if stored != nil || err != nil {
		return stored, err
	}
	ours, index := f.membership.identity.Load(ctx).Roster, uint64(math.MaxUint64)
	request := func(ctx context.Context, request []byte) ([]byte, error) {
		late := env.Now(ctx).Add(election)
		abandon := func(tx *stm.Tx) error {
			if now := f.core.Fetch.Get(tx); now != nil && (now.Index > index || now.From != wanted.From && env.Reached(tx, late)) {
				return fmt.Errorf("a snapshot at entry %d from %v is needed now", now.Index, ours.ID(now.From))
			}
			return f.core.Stopped.Get(tx)
		}
		return askWithin(ctx, max(catchUpTimeouts*election, snapshotTimeout), abandon,
			func(ctx context.Context) ([]byte, error) { return ask(ctx, ours.ID(wanted.From), request) })
	}
	return snapshots.Fetch(ctx, wanted.Index, request, func(m snapshot.Manifest) error {
		at, err := decodeLogRecord[logPosition](f.store, m.Meta)
		if err != nil {
			return err
		}
		if at.Index != m.Index || at.Roster.Origin != ours.Origin {
			return fmt.Errorf("%w: the snapshot at entry %d is not this cluster's", ErrOtherCluster, m.Index)
		}
		index = m.Index
		f.failure.Store(ctx, "")
		return at.Roster.Check(f.protocol.numbers)
	})
}

// install tells the rules of a stored snapshot at once, so that they receive the log while the state
// machine is being restored.
func (a *logApp) install(ctx context.Context, stored *snapshot.Snapshot) error {
	core := a.core
	at, err := decodeLogRecord[logPosition](a.store, stored.Meta)
	if err != nil {
		return err
	}
	restore := func(ctx context.Context) error {
		if at.Index <= a.position.Index {
			return nil
		}
		if err := a.restore(ctx, at, stored); err != nil {
			return err
		}
		return a.snapshots.RetainFrom(ctx, at.Index)
	}
	restored, err := stm.Atomically(ctx, func(tx *stm.Tx) (*logcore.Request, error) {
		return core.Call(tx, restore), core.Offer(tx, rule.Host, at.install())
	})
	if err != nil {
		return err
	}
	if err := core.Await(ctx, restored); err != nil {
		return err
	}
	core.Fetch.Store(ctx, nil)
	return nil
}
