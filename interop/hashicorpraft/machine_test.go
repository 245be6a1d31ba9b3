package hashicorpraft_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"

	"github.com/synodkit/synod/interop/hashicorpraft"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/service/servicetest"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestFSM(t *testing.T) {
	type machine = *hashicorpraft.Machine[string]
	servicetest.Check(t, servicetest.Config[machine, []byte]{
		Open: func(context.Context, *registry.Scope, string) (machine, error) {
			return hashicorpraft.New(newFSM(), hashicorpraft.Config[string]{}), nil
		},
		Commands:  bytes.Fields([]byte("ada=1815 alan=1912 ada=1852 nonsense grace=1906")),
		State:     func(_ context.Context, m machine) (string, error) { return fmt.Sprint(m.FSM().(*kvFSM).state), nil },
		Canonical: true,
	})
}

// lockingFSM is the library's own FSM, beside a database that can be open only once.
type lockingFSM struct {
	*raft.MockFSM
	io.Closer
}

func TestCheckClosesTheFSM(t *testing.T) {
	type machine = *hashicorpraft.Machine[int]
	servicetest.Check(t, servicetest.Config[machine, []byte]{
		Open: func(_ context.Context, _ *registry.Scope, dir string) (machine, error) {
			db, err := bbolt.Open(filepath.Join(dir, "db"), 0o600, &bbolt.Options{Timeout: time.Second})
			return hashicorpraft.New(lockingFSM{new(raft.MockFSM), db}, hashicorpraft.Config[int]{}), err
		},
		Commands: bytes.Fields([]byte("a b c")),
		State: func(_ context.Context, m machine) (string, error) {
			return fmt.Sprint(m.FSM().(lockingFSM).Logs()), nil
		},
	})
}

// scriptedFSM is a BatchingFSM whose Apply panics.
type scriptedFSM struct {
	raft.FSM
	logs        []*raft.Log
	responses   []any
	snapshotErr error
	persist     func(raft.SnapshotSink) error
	releases    int
}

func (f *scriptedFSM) ApplyBatch(logs []*raft.Log) []any {
	f.logs = logs
	return f.responses
}

func (f *scriptedFSM) Snapshot() (raft.FSMSnapshot, error) { return f, f.snapshotErr }
func (f *scriptedFSM) Persist(s raft.SnapshotSink) error   { return f.persist(s) }
func (f *scriptedFSM) Release()                            { f.releases++ }

func TestLogsAndResponses(t *testing.T) {
	now := time.Unix(1e9, 0).UTC()
	fsm := new(scriptedFSM)
	var config hashicorpraft.Config[string]
	apply := func(responses ...any) (string, error) {
		fsm.responses = responses
		return hashicorpraft.New(fsm, config).Apply(service.ApplyContext(t.Context(), 0, now), 7, []byte("data"))
	}
	_, err := apply(nil)
	require.NoError(t, err)
	require.Equal(t, []*raft.Log{{Index: 7, Term: 1, Type: raft.LogCommand, Data: []byte("data"), AppendedAt: now}}, fsm.logs)

	_, err = apply((*fs.PathError)(nil))
	require.NoError(t, err)
	_, err = apply(io.EOF)
	require.ErrorIs(t, err, service.ErrRejected)
	_, err = apply(3)
	require.ErrorContains(t, err, "type int instead of string")
	_, err = apply()
	require.ErrorContains(t, err, "0 responses")
	require.NotErrorIs(t, err, service.ErrRejected)

	config.Result = func(response any) (string, error) { return fmt.Sprint(response), nil }
	result, err := apply(io.EOF)
	require.NoError(t, err)
	require.Equal(t, "EOF", result)
}

// Each Persist ignores the sink's errors. Its script has a letter for Write, Close and Cancel (x).
func TestSink(t *testing.T) {
	save := func(script string, w io.Writer) error {
		fsm := &scriptedFSM{persist: func(s raft.SnapshotSink) error {
			for _, call := range script {
				switch call {
				case 'w':
					fmt.Fprint(s, "state")
				case 'c':
					s.Close()
				case 'x':
					s.Cancel()
				}
			}
			return nil
		}}
		view, err := hashicorpraft.New(fsm, hashicorpraft.Config[string]{}).OpenSnapshot(t.Context())
		require.NoError(t, err)
		defer view.Release()
		return view.Save(t.Context(), w)
	}
	_, broken := io.Pipe()
	require.NoError(t, broken.Close())
	for _, script := range []string{"w", "wc", "wcc", "wcx"} {
		var saved bytes.Buffer
		require.NoError(t, save(script, &saved), script)
		require.Equal(t, "state", saved.String())
		require.ErrorIs(t, save(script, broken), io.ErrClosedPipe, script)
	}
	for _, script := range []string{"wx", "wxc", "wcw"} {
		require.Error(t, save(script, io.Discard), script)
	}
}

// storeFSM leaves the copy of its state to a raft.SnapshotStore of its own.
type storeFSM struct{ *kvFSM }

func (f storeFSM) Snapshot() (raft.FSMSnapshot, error) { return f, nil }
func (storeFSM) Persist(raft.SnapshotSink) error       { return nil }

func TestEmptySnapshot(t *testing.T) {
	ctx := t.Context()
	backUp := func(m service.Snapshotter) error { return service.WriteBackup(ctx, io.Discard, m, store.NewMemory()) }
	for _, allowed := range []bool{false, true} {
		config := hashicorpraft.Config[string]{EmptySnapshots: allowed}
		applied := hashicorpraft.New(storeFSM{newFSM()}, config)
		require.NoError(t, backUp(applied))
		_, err := applied.Apply(ctx, 1, []byte("ada=1815"))
		require.NoError(t, err)
		require.Equal(t, allowed, backUp(applied) == nil)

		restored := hashicorpraft.New(storeFSM{newFSM()}, config)
		require.NoError(t, restored.RestoreSnapshot(ctx, strings.NewReader(`{"Values": {"ada": "1815"}}`)))
		require.Equal(t, allowed, backUp(restored) == nil)
	}

	snapshots := raft.NewInmemSnapshotStore()
	_, err := snapshots.Create(1, 7, 1, raft.Configuration{}, 1, nil)
	require.NoError(t, err)
	_, err = hashicorpraft.WriteBackup(ctx, io.Discard, snapshots, store.NewMemory())
	require.ErrorContains(t, err, "0 bytes")
}

func TestSnapshotsTakeTurns(t *testing.T) {
	for _, concurrent := range []bool{false, true} {
		fsm := &scriptedFSM{snapshotErr: errors.New("busy")}
		m := hashicorpraft.New(fsm, hashicorpraft.Config[string]{ConcurrentSnapshots: concurrent})
		_, err := m.OpenSnapshot(t.Context())
		require.ErrorIs(t, err, fsm.snapshotErr)

		fsm.snapshotErr = nil
		ctx, cancel := context.WithCancel(t.Context())
		first, err := m.OpenSnapshot(ctx)
		cancel()
		require.NoError(t, err)
		ctx, cancel = context.WithTimeout(t.Context(), 10*time.Millisecond)
		_, err = m.OpenSnapshot(ctx)
		cancel()
		require.Equal(t, concurrent, err == nil)

		first.Release()
		require.Equal(t, 1, fsm.releases)
		_, err = m.OpenSnapshot(t.Context())
		require.NoError(t, err)
	}
}
