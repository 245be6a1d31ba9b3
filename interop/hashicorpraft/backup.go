package hashicorpraft

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/store"
)

// WriteBackup converts the newest snapshot of an old cluster into a backup for service.Config.Restore. It
// returns the snapshot's index. Log.Index of the restored cluster goes on far above that.
// The backup passes through scratch, which may be store.NewMemory().
func WriteBackup(ctx context.Context, w io.Writer, snapshots raft.SnapshotStore, scratch store.Store) (index uint64, _ error) {
	list, err := snapshots.List()
	if err != nil {
		return 0, fmt.Errorf("hashicorpraft: listing the snapshots: %w", err)
	}
	if len(list) == 0 {
		return 0, errors.New("hashicorpraft: the store has no snapshot; call Raft.Snapshot on the old leader")
	}
	meta, data, err := snapshots.Open(list[0].ID)
	if err != nil {
		return 0, fmt.Errorf("hashicorpraft: opening snapshot %s: %w", list[0].ID, err)
	}
	defer data.Close()
	if meta.Size == 0 {
		return 0, fmt.Errorf("hashicorpraft: snapshot %s has 0 bytes; either Persist does not write the state, or there is no data to move", meta.ID)
	}
	return meta.Index, service.WriteBackup(ctx, w, persisted{meta, data}, scratch)
}

// persisted is a state that an FSM has already saved. It can be read once.
type persisted struct {
	meta *raft.SnapshotMeta
	data io.Reader
}

func (p persisted) OpenSnapshot(context.Context) (service.View, error) {
	return service.ViewFunc(func(w io.Writer) error {
		size, err := io.Copy(w, p.data)
		if err == nil && size != p.meta.Size {
			err = fmt.Errorf("hashicorpraft: snapshot %s has %d bytes instead of %d", p.meta.ID, size, p.meta.Size)
		}
		return err
	}), nil
}

func (persisted) RestoreSnapshot(context.Context, io.Reader) error { return errors.ErrUnsupported }
