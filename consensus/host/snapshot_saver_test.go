package host

import (
	"bytes"
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// countedView counts its releases. It is also the application that it is a view of.
type countedView struct {
	SnapshotBytes
	Snapshotter
	Persistent
	released int
}

func (v *countedView) Release()                                           { v.released++ }
func (v *countedView) OpenSnapshot(context.Context) (SnapshotView, error) { return v, nil }

// onDemandSaver returns the saver of a Persistent application that stores no snapshots for peers, and a tip at height 9.
func onDemandSaver(t *testing.T, view *countedView) (*snapshotSaver, decisions.Tip) {
	space, app := records.Space{Store: store.NewMemory()}, localApp{&application{snapshotter: view, persistent: view}}
	local, err := snapshot.OpenKeeper(space, records.LocalSnapshots, app)
	require.NoError(t, err)
	shared, err := snapshot.OpenKeeper(space, records.SharedSnapshots, streamedApp{view})
	require.NoError(t, err)
	return &snapshotSaver{
		config: &Config{SnapshotOnDemand: func(*stm.Tx) bool { return true }}, space: space, app: app, local: local, shared: shared,
		state: stm.NewVar(saveState{}), next: stm.NewVar[func(context.Context) error](nil),
	}, decisions.Tip{Height: 9, Start: 1, Rotation: unevenRotation(t)}
}

func TestViewIsReleasedIfTheReplicaStopsBeforeSavingIt(t *testing.T) {
	view := new(countedView)
	saver, tip := onDemandSaver(t, view)
	require.NoError(t, saver.begin(t.Context(), tip, nil))
	saver.stop(t.Context())
	require.Equal(t, 1, view.released)
}

func TestStateThatWasOnlySyncedCannotBeRestored(t *testing.T) {
	view := new(countedView)
	saver, tip := onDemandSaver(t, view)
	require.NoError(t, saver.save(t.Context(), tip, nil, view))
	require.Equal(t, 1, view.released)
	newest, err := saver.newest(t.Context(), decisions.Tip{}, tip.Height)
	require.NoError(t, err)
	require.ErrorIs(t, newest.restore(t.Context()), ErrDataLost)
	requireNoPins(t, saver.local)
}

func TestSnapshotInAFormThatTheApplicationCannotReadIsRefused(t *testing.T) {
	twoEmptyFields := make([]byte, 16)
	for form, want := range map[string]error{plainForm: nil, streamedForm: ErrConfig, "newer": ErrConfig} {
		app := localApp{&application{App: new(restoringApp)}}
		err := app.Restore(t.Context(), snapshot.Manifest{Size: 16, Meta: []byte(form)}, bytes.NewReader(twoEmptyFields))
		require.ErrorIs(t, err, want, form)
	}
}

type viewlessApp struct{ Snapshotter }

func (viewlessApp) OpenSnapshot(context.Context) (SnapshotView, error) { return nil, nil }

func TestApplicationMustReturnAViewOrAnError(t *testing.T) {
	_, err := streamedApp{viewlessApp{}}.OpenView(t.Context())
	require.ErrorIs(t, err, ErrConfig)
}

func TestLegacySnapshotWithADamagedPartIsRefused(t *testing.T) {
	tip := decisions.Tip{Height: 9, Start: 1, Rotation: unevenRotation(t)}.Encode()
	hash := chain.HashOf([]byte("state"))
	manifest, err := chain.Marshal(legacySnapshot{Tip: tip, Data: hash[:]})
	require.NoError(t, err)
	read := func(part string) error {
		space, b := records.Space{Store: store.NewMemory()}, new(store.Batch)
		b.Put(space.Key(records.LegacyManifest), manifest)
		b.Put(append(space.Key(records.LegacyParts, 9), 0, 0, 0, 0), []byte(part))
		require.NoError(t, space.Commit(t.Context(), b))
		_, _, err := readLegacySnapshot(space, decisions.Tip{})
		return err
	}
	require.NoError(t, read("state"))
	require.ErrorContains(t, read("stale"), "is corrupt")
}

func TestPeersKeepOnlySoManyViewsOpen(t *testing.T) {
	for _, open := range []uint64{lentViewsMax - 1, lentViewsMax} {
		ctx := t.Context()
		saver, tip := onDemandSaver(t, new(countedView))
		for height := range open {
			require.NoError(t, saver.shared.Save(ctx, height+1, nil, SnapshotBytes(nil)))
		}
		log := decisions.New(decisions.Config{Reader: decisions.Reader{Space: saver.space}, Keep: 100}, tip)
		d := &decisions.Decision{Decision: wire.Decision{Height: 10}}
		require.NoError(t, log.Advance(ctx, d, tip.After(d, nil, nil, nil)))
		schedule := newSnapshotSchedule(saver, log, newAppTask("test"), nil, restored{before: tip})
		schedule.update(saveState{demand: snapshotDemand{at: env.Now(ctx), height: 10, still: true}})
		require.NoError(t, schedule.planOnDemand(ctx))
		require.Equal(t, open == lentViewsMax, schedule.task.free())
	}
}
