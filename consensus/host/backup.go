package host

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/store"
)

// Backups writes and reads the format of [Log.Export] without a log: to back up the application of a
// [Family], or to import a state from elsewhere. Make one call at a time for each Prefix.
type Backups struct {
	Store  store.Store // holds a backup while it is checksummed or verified
	Prefix string      // of keys that nothing else uses
}

// BackupWriter is a destination of [Log.Export] or [Backups.Write] that wants the description before the
// first byte, for example to send it as headers. If it has a method SetBackupSize(uint64), that then gets the length.
type BackupWriter interface {
	io.Writer
	BeginBackup(Backup)
}

func (h backupHeader) announce(w io.Writer) io.Writer {
	if b, ok := w.(BackupWriter); ok {
		b.BeginBackup(h.describe())
	}
	return w
}

// Write saves a view as a backup at an index, and releases the view. A [RepeatableView] is not copied to
// Store, and stays open until w has taken all of it.
func (b Backups) Write(ctx context.Context, w io.Writer, cluster chain.Hash, index uint64, view SnapshotView) (Backup, error) {
	scratch, err := snapshot.OpenKeeper(b.Store, b.Prefix, nil)
	if err != nil {
		view.Release()
		return Backup{}, err
	}
	index = max(index, 1) // at 0, a state machine would count as having the state already
	header := backupHeader{Cluster: cluster, Index: index, LastIndex: index}
	export, err := scratch.PrepareExport(ctx, scratch.Store, index, logRecords().Append(nil, header), view)
	if err == nil {
		err = export(ctx, header.announce(w))
	}
	return header.describe(), errors.Join(err, scratch.Clear(ctx))
}

// Read verifies a backup, and then gives its state and its uncommitted commands to a machine. After
// [ErrDamagedSnapshot] or an error of accept, the machine is unchanged.
func (b Backups) Read(ctx context.Context, backup io.Reader, m StateMachine, accept func(Backup) error) (err error) {
	scratch, err := snapshot.Open(b.Store, b.Prefix)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, scratch.Clear(ctx)) }()
	var header backupHeader
	stored, err := scratch.Import(ctx, backup, func(manifest snapshot.Manifest) error {
		decoded, _ := logRecords().Decode(manifest.Meta) // nil after an error
		var ok bool
		if header, ok = decoded.(backupHeader); !ok {
			return fmt.Errorf("%w: it is no backup", ErrDamagedSnapshot)
		}
		return accept(header.describe())
	})
	if err != nil {
		return err
	}
	defer stored.Release(ctx)
	_, err = header.restore(ctx, stored, m)
	return err
}

// restore gives a stored backup to a machine, and returns the index that the machine has then.
func (h backupHeader) restore(ctx context.Context, stored *snapshot.Snapshot, m StateMachine) (uint64, error) {
	last := h.Index
	err := stored.Read(ctx, func(r io.Reader) error {
		if err := h.readCommands(r, func(uint64, []byte) error { return nil }); err != nil {
			return err
		}
		return m.RestoreSnapshot(ctx, h.Index, r)
	})
	if err == nil {
		err = stored.Read(ctx, func(r io.Reader) error {
			return h.readCommands(r, func(index uint64, command []byte) error {
				last = index
				_, err := m.Apply(ctx, index, command)
				return err
			})
		})
	}
	if err != nil {
		return 0, fmt.Errorf("consensus: restoring the backup: %w", err)
	}
	return last, nil
}

// logRecords returns the codec of a log's records. Their order is stored.
func logRecords() *canon.Codec {
	return canon.NewCodec(roster.Identity{}, roster.Roster{}, logPosition{}, backupHeader{})
}
