package host

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/synodkit/synod/consensus/internal/snapshot"
)

// ErrDamagedSnapshot says that a stored, received or imported snapshot is truncated or fails a checksum.
var ErrDamagedSnapshot = snapshot.ErrDamaged

// ErrSnapshotDeferred, wrapped in an error of SnapshotView.Save, says that this state cannot be saved
// but a later one may. The replica keeps running, keeps its log, and tries again.
var ErrSnapshotDeferred = errors.New("consensus: the snapshot is deferred")

// Snapshotter streams an application's state, whatever its size. Its methods are called on the
// task that applies decisions.
//
// The consensus.App of a [Family] may be a Snapshotter. The host then calls it in place of
// App.Snapshot, and a replica whose next decision has been pruned fetches a snapshot. It accepts
// only one that members it knows have signed with the weight of Traits.Witness.
// So equal states must save equal bytes, and all members need the same Config.SnapshotEvery.
type Snapshotter interface {
	// OpenSnapshot returns a view of the current state that later changes do not affect. It should
	// return quickly: the view is written in the background. At most one view is open at a time.
	OpenSnapshot(ctx context.Context) (SnapshotView, error)

	// RestoreSnapshot replaces the state by what a view wrote at this log index or height. No view
	// is open meanwhile. An error stops the replica.
	RestoreSnapshot(ctx context.Context, index uint64, r io.Reader) error
}

// SnapshotView is an application's state at one moment.
type SnapshotView interface {
	// Save writes the state. It is called at most once, concurrently with the application's methods.
	// See also RepeatableView. If the bytes go into the host's store, w has a method Stored(), so that
	// a view can return ErrSnapshotDeferred instead of filling the disk.
	Save(ctx context.Context, w io.Writer) error

	// Release frees the view. It is called exactly once.
	Release()
}

// RepeatableView is a view that the host may read where it lies, such as a read transaction of a database.
// The host then sends the state of a [DurableMachine] to a member, and writes a backup of any state,
// without a copy in its store.
type RepeatableView interface {
	SnapshotView

	// Repeatable reports whether Save may be called several times, also concurrently, and writes the same
	// bytes each time. Such a view stays open during a transfer and for a minute after it, even while
	// other views are opened. It is released before RestoreSnapshot.
	Repeatable() bool
}

// SnapshotBytes is a SnapshotView of a state that is already encoded. The host does not change it.
type SnapshotBytes []byte

// Save implements SnapshotView.
func (b SnapshotBytes) Save(_ context.Context, w io.Writer) error {
	_, err := w.Write(b)
	return err
}

// Release implements SnapshotView.
func (SnapshotBytes) Release() {}

// streamedApp is a Snapshotter in the terms of package snapshot.
type streamedApp struct{ app Snapshotter }

func (a streamedApp) OpenView(ctx context.Context) (snapshot.View, error) {
	view, err := a.app.OpenSnapshot(ctx)
	if err == nil && view == nil {
		err = fmt.Errorf("%w: %T returned no view", ErrConfig, a.app)
	}
	return view, err
}

func (a streamedApp) Restore(ctx context.Context, m snapshot.Manifest, data io.Reader) error {
	return a.app.RestoreSnapshot(ctx, m.Index, data)
}
