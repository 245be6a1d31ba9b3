package host

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"iter"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// sinkMachine takes any state, and has none.
type sinkMachine struct {
	StateMachine
	restored bool
}

func (*sinkMachine) OpenSnapshot(context.Context) (SnapshotView, error) {
	return SnapshotBytes(nil), nil
}

func (m *sinkMachine) RestoreSnapshot(context.Context, uint64, io.Reader) error {
	m.restored = true
	return nil
}

// backupWith returns a backup with correct checksums around any record and data.
func backupWith(t *testing.T, record any, data []byte) io.Reader {
	stored, err := memoryKeeper(t).Copy(t.Context(), 1, logRecords().Append(nil, record), SnapshotBytes(data))
	require.NoError(t, err)
	var backup bytes.Buffer
	require.NoError(t, stored.Export(t.Context(), &backup))
	return &backup
}

func requireNoKeys(t *testing.T, st store.Store, prefix string) {
	for e := range st.Scan([]byte(prefix), []byte(prefix+"\xff")) {
		require.Failf(t, "a key is left", "%q", e.Key)
	}
}

// soleMember returns the driver of a log with one member, before Run.
func soleMember(t *testing.T, m StateMachine) *logDriver {
	c := &Config{Cluster: chain.Hash{1}, Self: "a", Store: store.NewMemory(), Log: LogConfig{Machine: m, Members: []LogMember{{ID: "a"}}}}
	require.NoError(t, c.validateForLog())
	return newLog(c, &logProtocol{name: "test"}, false)
}

func TestBootstrapTakesOnlyAConsistentBackupAndKeepsNoCopy(t *testing.T) {
	longCommand := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, 2), logCommandBytesMax+1)
	for _, c := range []struct {
		record any
		data   []byte
		want   string
	}{
		{backupHeader{Index: 1, LastIndex: 1}, nil, ""},
		{logPosition{Index: 1}, nil, "no backup of a log"},
		{backupHeader{Index: 2, LastIndex: 1}, nil, "no backup of a log"},
		{backupHeader{Index: 1, LastIndex: math.MaxInt64 + 1}, nil, "no backup of a log"},
		{backupHeader{Index: 1, LastIndex: 2, Commands: 1}, longCommand, "has index 2 and 8388609 bytes"},
	} {
		machine := new(sinkMachine)
		l := soleMember(t, machine)
		_, err := l.Bootstrap(t.Context(), backupWith(t, c.record, c.data))
		require.Equal(t, c.want == "", machine.restored, "%+v", c)
		requireNoKeys(t, l.config.Store, l.store.key(logBackupKeys))
		if c.want == "" {
			require.NoError(t, err)
			continue
		}
		require.ErrorIs(t, err, ErrDamagedSnapshot)
		require.ErrorContains(t, err, c.want)
	}
}

func TestReadTakesOnlyABackupAndKeepsNoCopy(t *testing.T) {
	for _, c := range []struct {
		record any
		want   error
	}{{backupHeader{Index: 1, LastIndex: 1}, nil}, {logPosition{Index: 1}, ErrDamagedSnapshot}} {
		backups, machine := Backups{Store: store.NewMemory(), Prefix: "b/"}, new(sinkMachine)
		err := backups.Read(t.Context(), backupWith(t, c.record, nil), machine, func(Backup) error { return nil })
		require.ErrorIs(t, err, c.want)
		require.Equal(t, c.want == nil, machine.restored)
		requireNoKeys(t, backups.Store, backups.Prefix)
	}
}

type unreadableStore struct{ store.Store }

func (unreadableStore) Scan(_, _ []byte) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) { yield(store.Entry{}, store.ErrFailed) }
}

func TestWriteReleasesItsViewEvenIfTheStoreFails(t *testing.T) {
	for st, want := range map[store.Store]error{store.NewMemory(): nil, unreadableStore{}: store.ErrFailed} {
		view := new(countedView)
		_, err := Backups{Store: st}.Write(t.Context(), io.Discard, chain.Hash{}, 1, view)
		require.ErrorIs(t, err, want)
		require.Equal(t, 1, view.released)
	}
}
