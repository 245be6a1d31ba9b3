package host

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/internal/snapshot"
)

// Backup describes what [Log.Export] has written.
type Backup struct {
	Cluster chain.Hash
	Index   uint64 // of the state machine's snapshot

	// The last entry of the backup. Of the survivors of a cluster, recover from the one with the
	// highest LastTerm, and among those the highest LastIndex.
	LastIndex, LastTerm uint64
}

// backupHeader is the Meta of a backup, and is stored. The data is Commands times an index, a length
// and a command, and then the state machine's snapshot, on top of which they are to be applied.
type backupHeader struct {
	Cluster                    chain.Hash
	Index, LastIndex, LastTerm uint64
	Commands                   uint64
}

func (h backupHeader) describe() Backup { return Backup{h.Cluster, h.Index, h.LastIndex, h.LastTerm} }

// ExportOptions are the options of [Log.Export].
type ExportOptions struct {
	// Uncommitted adds the commands in this member's log that it does not know to be committed. Set
	// it to recover from a lost quorum: some may have been acknowledged. Others may have failed with
	// replog.ErrUncertain, and then take effect.
	Uncommitted bool
}

func (l *logDriver) Export(ctx context.Context, w io.Writer, o ExportOptions) (_ Backup, err error) {
	app, err := l.joinedApp(ctx)
	if err != nil {
		return Backup{}, err
	}
	defer func() { err = errors.Join(err, app.backups.Clear(ctx)) }()
	var header backupHeader
	var export snapshot.Exporter
	if err := app.exclusive(ctx, nil, func() (err error) { header, export, err = app.backUp(ctx, o); return err }); err != nil {
		return Backup{}, err
	}
	return header.describe(), export(ctx, header.announce(w))
}

// backUp reads the log before it opens the view. The entries pass through the task that applies, and
// that may have to wait until the view is released.
func (a *logApp) backUp(ctx context.Context, o ExportOptions) (backupHeader, snapshot.Exporter, error) {
	applied := a.core.Applied.Load(ctx)
	tail, err := a.core.ReadTail(ctx, applied)
	if err != nil {
		return backupHeader{}, nil, err
	}
	if tail.First != applied+1 {
		return backupHeader{}, nil, fmt.Errorf("consensus: the log continues at entry %d, but the state ends at entry %d", tail.First, applied)
	}
	var at logPosition
	var view SnapshotView
	var failure error // of this backup, not of the replica
	err = a.call(ctx, func(ctx context.Context) error {
		at = a.position
		view, failure = a.snapshots.OpenView(ctx)
		return nil
	})
	if err = errors.Join(err, failure); err != nil {
		return backupHeader{}, nil, err
	}
	header, commands := a.backupTail(ctx, at, tail, o)
	export, err := a.snapshots.PrepareExport(ctx, a.backups, header.Index, a.store.codec.Append(nil, header), snapshot.Prefixed(view, commands...))
	return header, export, err
}

// backupTail returns the header of a backup of the state at a position, and the encoded commands after that.
func (a *logApp) backupTail(ctx context.Context, at logPosition, tail replog.Tail, o ExportOptions) (backupHeader, [][]byte) {
	index := max(at.Index, a.resumed.Load(ctx))
	header := backupHeader{Cluster: a.config.Cluster, Index: index, LastIndex: index, LastTerm: at.Term}
	var commands [][]byte
	for i, e := range tail.Entries {
		n := tail.First + uint64(i)
		replaced := n == at.Index && e.Term != at.Term // by a later leader, since the tail was read
		if replaced || n > index && !o.Uncommitted {
			break
		}
		if n > at.Index {
			header.LastIndex = max(n, index)
			header.LastTerm = e.Term
		}
		if n > index && e.ID != 0 && len(e.Data) > 0 && e.Data[0] == commandEntry {
			head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, n), uint32(len(e.Data)-1))
			commands, header.Commands = append(commands, head, e.Data[1:]), header.Commands+1
		}
	}
	return header, commands
}

// Bootstrap implements [Log.Bootstrap]. It verifies the whole backup before it touches the state machine,
// and stores the identity last, which marks the store as complete.
func (l *logDriver) Bootstrap(ctx context.Context, backup io.Reader) (_ Backup, err error) {
	if l.fixed {
		return Backup{}, errFixedMembers
	}
	app, err := l.openApp(ctx)
	if err != nil {
		return Backup{}, err
	}
	id, err := loadLogRecord[roster.Identity](l.store, logIdentityKey)
	if err != nil {
		return Backup{}, err
	}
	errUsed := fmt.Errorf("%w: Bootstrap needs an empty store and a replica that has not run", ErrConfig)
	hasLog, err := l.store.rulesHaveRun()
	if err != nil {
		return Backup{}, err
	}
	// A replica that waits to join has no log yet, but already uses its state machine
	// (TestJoinerDoesNothingForACluster).
	if hasLog || l.app.Load(ctx) != nil {
		return Backup{}, errUsed
	}

	defer func() { err = errors.Join(err, app.backups.Clear(ctx)) }()
	var header backupHeader
	stored, err := app.backups.Import(ctx, backup, func(m snapshot.Manifest) (err error) {
		if header, err = l.bootstrapHeader(m); err != nil {
			return err
		}
		name := m.ID()
		founder, err := l.store.found(ctx, name[:])
		if err != nil {
			return err
		}
		if !id.Joined() {
			id = founder
			return nil
		}
		// A caller that has crashed after Bootstrap may repeat it, but only as the same member of the
		// same cluster. The origin covers the cluster's name, its first members and the backup.
		repeats := founder.First.Origin == id.First.Origin && founder.Self.ID == id.Self.ID
		if !repeats {
			return errUsed
		}
		return nil
	})
	if err != nil {
		return Backup{}, err
	}
	defer stored.Release(ctx)

	// If this repeats a Bootstrap, the store must not look complete while it is filled again.
	if err := l.store.saveRecord(ctx, logIdentityKey, roster.Identity{}); err != nil {
		return Backup{}, err
	}
	if err := app.bootstrap(ctx, stored, header, id.First); err != nil {
		return Backup{}, err
	}
	return header.describe(), l.store.saveRecord(ctx, logIdentityKey, id)
}

// bootstrapHeader returns the header of a backup, or an error if this cluster cannot begin with it.
func (l *logDriver) bootstrapHeader(m snapshot.Manifest) (backupHeader, error) {
	header, err := decodeLogRecord[backupHeader](l.store, m.Meta)
	// The new log continues after LastIndex, so the state must not be ahead of that.
	if err != nil || header.Index > header.LastIndex || header.LastIndex > math.MaxInt64 {
		return header, fmt.Errorf("%w: it is no backup of a log", ErrDamagedSnapshot)
	}
	// The new name fences off the survivors of the old cluster.
	if header.Cluster == l.config.Cluster {
		return header, fmt.Errorf("%w: Cluster is %v, as in the backup; a restored cluster needs a new one",
			ErrConfig, header.Cluster)
	}
	return header, nil
}

func (a *logApp) bootstrap(ctx context.Context, stored *snapshot.Snapshot, h backupHeader, first roster.Roster) (err error) {
	at := logPosition{Index: max(h.LastIndex, 1), Term: 1, CommitTerm: 1, Roster: first}
	if err := a.snapshots.Clear(ctx); err != nil {
		return err
	}
	// Without an identity, this record keeps Run from founding an empty cluster after a crash.
	if err := a.store.saveRecord(ctx, logPositionKey, logPosition{Index: 1}); err != nil {
		return err
	}
	if at.LastCommand, err = h.restore(ctx, stored, a.machine); err != nil {
		return err
	}
	if err := a.core.CommitGroup(ctx); err != nil {
		return err
	}
	var view SnapshotView
	if a.durable == nil {
		if view, err = a.snapshots.OpenView(ctx); err != nil {
			return err
		}
	}
	return a.persist(ctx, at, view, nil)
}

func (h backupHeader) readCommands(r io.Reader, each func(index uint64, command []byte) error) error {
	last := h.Index
	for i := range h.Commands {
		var head [12]byte
		_, err := io.ReadFull(r, head[:])
		index, size := binary.BigEndian.Uint64(head[:]), binary.BigEndian.Uint32(head[8:])
		if err != nil || index <= last || index > h.LastIndex || size > logCommandBytesMax {
			return fmt.Errorf("%w: command %d of the backup has index %d and %d bytes", ErrDamagedSnapshot, i, index, size)
		}
		command := make([]byte, size)
		if _, err := io.ReadFull(r, command); err != nil {
			return fmt.Errorf("%w: command %d of the backup: %w", ErrDamagedSnapshot, i, err)
		}
		if err := each(index, command); err != nil {
			return err
		}
		last = index
	}
	return nil
}
