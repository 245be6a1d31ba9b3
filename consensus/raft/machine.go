package raft

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"

	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/stm"
)

// machine adapts a replica's state machine to the host's loop.
type machine struct {
	replica   *replica
	core      *logcore.Core
	snapshots *snapshot.Store    // those over SnapshotBytesMax; Meta is the Snapshot without its Data
	loaded    *stm.Var[Snapshot] // from there, until the rules have it
	toStore   *stm.Var[Snapshot]
	taken     Index // of the last snapshot
}

func openMachine(ctx context.Context, r *replica, core *logcore.Core) (*machine, error) {
	snapshots, err := snapshot.Open(r.wiring.Store, "rule/raft.snapshots\x00")
	if err != nil {
		return nil, err
	}
	loaded, err := loadLatest(ctx, snapshots)
	return &machine{replica: r, core: core, snapshots: snapshots, loaded: stm.NewVar(loaded), toStore: stm.NewVar(Snapshot{})}, err
}

func loadLatest(ctx context.Context, snapshots *snapshot.Store) (Snapshot, error) {
	stored, err := stm.Query(ctx, func(tx *stm.Tx) *snapshot.Snapshot { return snapshots.Pin(tx, 0, math.MaxUint64) })
	if stored == nil {
		return Snapshot{}, err
	}
	defer stored.Release(ctx)
	meta, err := canon.NewCodec(Snapshot{}).Decode(stored.Meta)
	if err != nil {
		return Snapshot{}, err
	}
	snap := meta.(Snapshot)
	snap.Data = make([]byte, stored.Size)
	return snap, stored.Read(ctx, func(r io.Reader) error { _, err := io.ReadFull(r, snap.Data); return err })
}

// first returns the rules' first messages.
func (m *machine) first(tx *stm.Tx) []any {
	m.core.SetPeers(tx, (^Servers(0)).List())
	loaded := m.loaded.Get(tx)
	m.loaded.Set(tx, Snapshot{})
	return []any{storedLarge{loaded}}
}

// Apply implements logcore.App.
func (m *machine) Apply(ctx context.Context, at Index, e replog.Entry) (any, error) {
	if e.Config != nil || e.ID == 0 {
		return nil, nil
	}
	result, err := m.replica.Apply(ctx, at, bytes.Clone(e.Data))
	if err != nil {
		return nil, fmt.Errorf("raft: applying entry %d: %w", at, err)
	}
	if events := m.replica.events; events.On() {
		events.Emit(ctx, host.Event{Kind: host.EventDecided, Height: at, Round: m.core.Leadership.Load(ctx).Term})
	}
	return result, nil
}

// Applied takes a snapshot when one is due.
func (m *machine) Applied(ctx context.Context, at Index) error {
	if at < m.taken+uint64(m.replica.snapshotEvery) {
		return nil
	}
	data, err := m.save(ctx)
	if err != nil {
		return fmt.Errorf("raft: a snapshot: %w", err)
	}
	m.taken = at
	return stm.Do(ctx, func(tx *stm.Tx) error { m.core.Tell(tx, Snapshot{Index: at, Data: data}); return nil })
}

// save returns the state machine's snapshot.
func (m *machine) save(ctx context.Context) ([]byte, error) {
	view, err := m.replica.OpenSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	defer view.Release()
	var b bytes.Buffer
	err = view.Save(ctx, &b)
	return bytes.Clone(b.Bytes()), err // the rules keep it, so it sheds the buffer's spare room
}

// BacklogBytes returns what the message counts for while it waits for the state machine. It is
// capped, so that one large snapshot does not hold the rules up.
func (m install) BacklogBytes() int { return min(len(m.Snapshot.Data), SnapshotBytesMax) }

// Handle implements logcore.App.
func (m *machine) Handle(ctx context.Context, message any) error {
	switch e := message.(type) {
	case install:
		if err := m.replica.RestoreSnapshot(ctx, e.Snapshot.Index, bytes.NewReader(e.Snapshot.Data)); err != nil {
			return err
		}
		m.taken = e.Snapshot.Index
		m.core.Restored(m.taken)
	case storeLarge:
		return stm.Do(ctx, func(tx *stm.Tx) error {
			if e.Index > m.toStore.Get(tx).Index {
				m.toStore.Set(tx, e.Snapshot)
			}
			return nil
		})
	}
	return nil
}

// storeSnapshots writes large snapshots in the background. A start continues from the newest, so
// the older ones can go even if the rules have not recorded it.
func (m *machine) storeSnapshots(ctx context.Context) error {
	for {
		snap, err := stm.Query(ctx, func(tx *stm.Tx) Snapshot {
			snap := m.toStore.Get(tx)
			tx.Check(snap.Index > 0)
			m.toStore.Set(tx, Snapshot{})
			return snap
		})
		if err == nil && snap.Data != nil {
			err = m.store(ctx, snap)
		}
		if err == nil {
			err = m.snapshots.Prune(ctx, func(old snapshot.Manifest) bool { return old.Index >= snap.Index })
		}
		if err != nil {
			return err
		}
	}
}

func (m *machine) store(ctx context.Context, snap Snapshot) error {
	meta := canon.NewCodec(Snapshot{}).Append(nil, Snapshot{Index: snap.Index, Term: snap.Term, Config: snap.Config})
	stored, err := m.snapshots.Write(ctx, snap.Index, meta, func(w io.Writer) error { _, err := w.Write(snap.Data); return err })
	if err != nil {
		return err
	}
	stored.Release(ctx)
	return stm.Do(ctx, func(tx *stm.Tx) error { return m.core.Offer(tx, rule.Host, storedLarge{snap}) })
}
