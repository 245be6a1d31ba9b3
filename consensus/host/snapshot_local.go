package host

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/internal/snapshot"
)

// A local snapshot is never offered to peers, since it need not have the same bytes on all members. It
// comes from App.Snapshot, a Checkpoint or Replica.Snapshot. Its Meta is one of these forms, and a
// field in brackets follows its length in 8 bytes.
const (
	plainForm    = "plain"    // [tip] [consensus.Snapshot.State] consensus.Snapshot.Data
	streamedForm = "streamed" // [tip] what a SnapshotView wrote
	syncedForm   = "synced"   // [tip], whose state a Persistent application has made durable
)

// localApp gives any application the methods of a Snapshotter.
type localApp struct{ *application }

// form returns the form of OpenView's results.
func (a localApp) form() string {
	if a.snapshotter != nil {
		return streamedForm
	}
	return plainForm
}

func (a localApp) OpenView(ctx context.Context) (snapshot.View, error) {
	if a.snapshotter != nil {
		return streamedApp{a.snapshotter}.OpenView(ctx)
	}
	s, err := a.Snapshot(ctx)
	s.State, s.Data = bytes.Clone(s.State), bytes.Clone(s.Data) // the application may change them in its next call
	return plainView(s), err
}

func plainView(s consensus.Snapshot) snapshot.View { return withField(s.State, SnapshotBytes(s.Data)) }

func (a localApp) Restore(ctx context.Context, m snapshot.Manifest, r io.Reader) error {
	tip, err := readField(r, m.Size)
	switch form := string(m.Meta); {
	case err != nil:
		return err
	case form == streamedForm && a.snapshotter != nil:
		return a.snapshotter.RestoreSnapshot(ctx, m.Index, r)
	case form == syncedForm:
		return fmt.Errorf("%w: the application lacks height %d, which it had made durable", ErrDataLost, m.Index)
	case form != plainForm:
		return fmt.Errorf("%w: its form is %q, which %T cannot read", ErrConfig, form, a.App)
	}
	state, err := readField(r, m.Size)
	if err != nil {
		return err
	}
	data := make([]byte, m.Size-uint64(8+len(tip)+8+len(state)))
	if _, err := io.ReadFull(r, data); err != nil {
		return err
	}
	return a.App.Restore(ctx, consensus.Snapshot{Height: m.Index, State: state, Data: data})
}

func localTip(ctx context.Context, stored *snapshot.Snapshot) (at decisions.Tip, _ error) {
	err := stored.Read(ctx, func(r io.Reader) error {
		raw, err := readField(r, stored.Size)
		if err == nil {
			at, err = decisions.DecodeTip(raw)
		}
		return err
	})
	return at, err
}

func withField(field []byte, rest snapshot.View) snapshot.View {
	return snapshot.Prefixed(rest, binary.BigEndian.AppendUint64(nil, uint64(len(field))), field)
}

func readField(r io.Reader, limit uint64) ([]byte, error) {
	var size uint64
	if err := binary.Read(r, binary.BigEndian, &size); err != nil || size > limit {
		return nil, errors.Join(fmt.Errorf("%w: a field of %d bytes in a snapshot of %d", ErrDamagedSnapshot, size, limit), err)
	}
	field := make([]byte, size)
	_, err := io.ReadFull(r, field)
	return field, err
}
