package host

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

func (l *logDriver) serveSnapshot(ctx context.Context, from consensus.ID, request []byte) ([]byte, error) {
	app, now := l.app.Load(ctx), env.Now(ctx)
	if app == nil || l.core.Stopped.Load(ctx) != nil {
		return nil, nil
	}
	floor, err := stm.Atomically(ctx, func(tx *stm.Tx) (uint64, error) {
		m, ok := l.roster(tx).Find(from)
		if !ok {
			return 0, fmt.Errorf("%w: %v asks for a snapshot", ErrNotMember, from)
		}
		readers := slices.Clone(l.shots.readers.Get(tx))
		if i := slices.IndexFunc(readers, func(r snapshotReader) bool { return r.peer == m.Number }); i >= 0 {
			readers[i].active = now
		} else {
			readers = append(readers, snapshotReader{peer: m.Number, began: now, active: now, target: math.MaxUint64})
		}
		l.shots.readers.Set(tx, readers)
		return l.shots.compacted.Get(tx).index, nil
	})
	if err != nil {
		return nil, err
	}
	return app.snapshots.Serve(ctx, request, floor)
}

// reviewReaders forgets the members that have caught up or fallen silent. A member may be silent for
// longer after a long transfer, since it has to restore that snapshot.
func (l *logDriver) reviewReaders(tx *stm.Tx) {
	var readers []snapshotReader
	now := env.Time(tx)
	for _, r := range l.shots.readers.Get(tx) {
		match := l.match(tx, r.peer)
		if match > r.match {
			r.active = now
		}
		caughtUp := match >= r.target
		r.match, r.target = match, l.Applied(tx)
		if !caughtUp && l.roster(tx).ID(r.peer) != "" && now.Sub(r.active) < catchUpTimeouts*l.config.Pace.First+r.active.Sub(r.began) {
			readers = append(readers, r)
		}
	}
	l.shots.readers.Set(tx, readers)
}

func (l *logDriver) fetchSnapshot(ctx context.Context, ask AskSnapshot) error {
	wanted, err := stm.Atomically(ctx, func(tx *stm.Tx) (*replog.FetchSnapshot, error) {
		wanted := l.core.Fetch.Get(tx)
		tx.Check(wanted != nil && !l.shots.fetching.Get(tx))
		l.core.Fetch.Set(tx, nil)
		l.shots.fetching.Set(tx, true)
		return wanted, l.core.Stopped.Get(tx)
	})
	if err != nil {
		return err
	}
	defer func() { _ = setVar(env.WithoutCancel(ctx), l.shots.fetching, false) }() // never waits, so it cannot fail
	app := l.app.Load(ctx)
	stored, err := app.download(ctx, *wanted, ask)
	if failure := storeFailure(l.config.Store, err); failure != nil {
		return errors.Join(failure, stm.Do(ctx, func(tx *stm.Tx) error {
			l.core.Call(tx, func(context.Context) error { return failure })
			return nil
		}))
	}
	if err != nil {
		return errors.Join(setVar(ctx, l.shots.fetchErr, err.Error()), env.Sleep(ctx, l.config.Log.Heartbeat))
	}
	defer stored.Release(ctx)
	return app.exclusive(ctx, nil, func() error { return app.install(ctx, stored) })
}

// download returns a snapshot that meets the rules' request. After a change of leader it stays with
// its source, as long as that answers and its snapshot is recent enough.
func (a *logApp) download(ctx context.Context, wanted replog.FetchSnapshot, ask AskSnapshot) (*snapshot.Snapshot, error) {
	l, election := a.log, a.log.config.Pace.First
	stored, err := stm.Query(ctx, func(tx *stm.Tx) *snapshot.Snapshot { return a.snapshots.Pin(tx, wanted.Index, math.MaxUint64) })
	if stored != nil || err != nil {
		return stored, err
	}
	ours, index := l.peers.identity.Load(ctx).Roster, uint64(math.MaxUint64)
	request := func(ctx context.Context, request []byte) ([]byte, error) {
		late := env.Now(ctx).Add(election)
		abandon := func(tx *stm.Tx) error {
			if now := l.core.Fetch.Get(tx); now != nil && (now.Index > index || now.From != wanted.From && env.Reached(tx, late)) {
				return fmt.Errorf("a snapshot at entry %d from %v is needed now", now.Index, ours.ID(now.From))
			}
			return l.core.Stopped.Get(tx)
		}
		return askWithin(ctx, max(catchUpTimeouts*election, snapshotTimeout), abandon,
			func(ctx context.Context) ([]byte, error) { return ask(ctx, ours.ID(wanted.From), request) })
	}
	return a.snapshots.Fetch(ctx, wanted.Index, request, func(m snapshot.Manifest) error {
		at, err := decodeLogRecord[logPosition](l, m.Meta)
		if err != nil {
			return err
		}
		if at.Index != m.Index || at.Roster.Origin != ours.Origin {
			return fmt.Errorf("%w: the snapshot at entry %d is not this cluster's", ErrOtherCluster, m.Index)
		}
		index = m.Index
		return errors.Join(at.Roster.Check(l.protocol.numbers), setVar(ctx, l.shots.fetchErr, ""))
	})
}

// install tells the rules of a stored snapshot at once, so that they receive the log while the state
// machine is being restored.
func (a *logApp) install(ctx context.Context, stored *snapshot.Snapshot) error {
	core := a.log.core
	at, err := decodeLogRecord[logPosition](a.log, stored.Meta)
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
	return setVar(ctx, core.Fetch, nil)
}
