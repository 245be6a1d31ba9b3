package boltkv

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/service/servicetest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestMachine(t *testing.T) {
	servicetest.Check(t, servicetest.Config[*Machine, Command]{
		Open: func(_ context.Context, _ *registry.Scope, dir string) (*Machine, error) {
			return Open(filepath.Join(dir, "state.db"))
		},
		Commands: []Command{
			{Key: "ada", Value: []byte("1815")},
			{Key: "alan"},
			{Key: "alan", Value: bytes.Repeat([]byte("1912"), 2000)},
			{Key: "grace", Value: []byte("1906")},
			{Key: "ada", Delete: true},
			{Key: ""},
			{Key: "grace", Value: []byte("1992")},
		},
		State:     allRows,
		Canonical: true,
	})
}

func allRows(_ context.Context, m *Machine) (string, error) {
	rows := map[string]string{}
	err := m.db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte(valuesBucket)).ForEach(func(key, value []byte) error {
			rows[string(key)] = string(value)
			return nil
		})
	})
	return fmt.Sprint(rows), err
}

func openTemporary(t *testing.T) *Machine {
	m, err := Open(filepath.Join(t.TempDir(), "state.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, m.Close()) })
	return m
}

func put(t *testing.T, m *Machine, key string, value []byte) {
	_, err := m.Apply(t.Context(), 1, Command{Key: key, Value: value})
	require.NoError(t, err)
	require.NoError(t, m.Commit(t.Context(), nil))
}

func get(t *testing.T, m *Machine, key string) []byte {
	value, err := m.Get(key)
	require.NoError(t, err)
	return value
}

func TestLargeState(t *testing.T) {
	source := openTemporary(t)
	early, err := source.OpenSnapshot(t.Context())
	require.NoError(t, err)
	key := func(i int) string { return strings.Repeat(fmt.Sprint(i), bbolt.MaxKeySize) }
	for i := range 5 { // a remap would wait for the view forever
		put(t, source, key(i), make([]byte, valueBytesMax))
	}
	early.Release()
	view, err := source.OpenSnapshot(t.Context())
	require.NoError(t, err)
	defer view.Release()
	var saved bytes.Buffer
	require.NoError(t, view.Save(t.Context(), &saved))

	target := openTemporary(t)
	put(t, target, "old", []byte("row"))
	require.Error(t, target.RestoreSnapshot(t.Context(), bytes.NewReader(saved.Bytes()[:saved.Len()-1])))
	require.NotNil(t, get(t, target, "old"))
	require.Nil(t, get(t, target, key(0)))
	require.NoError(t, target.db.View(func(tx *bbolt.Tx) error {
		require.Equal(t, 4, tx.Bucket([]byte(stagingBucket)).Bucket([]byte(valuesBucket)).Stats().KeyN, "two batches are stored")
		return nil
	}))
	require.ErrorContains(t, target.RestoreSnapshot(t.Context(), strings.NewReader("\xff\xff\xff\x7f")), "limit is 32768")

	require.NoError(t, target.RestoreSnapshot(t.Context(), &saved))
	require.Nil(t, get(t, target, "old"))
	for i := range 5 {
		require.Equal(t, valueBytesMax, len(get(t, target, key(i))))
	}
}

func TestReplicaRestartsAfterARefusedKey(t *testing.T) {
	dir := t.TempDir()
	id, err := service.Init(dir)
	require.NoError(t, err)
	config := service.Config{Dir: dir, Peers: []string{string(id) + "@127.0.0.1:0"}, Timeout: 100 * time.Millisecond}
	for _, want := range []string{"", "x"} {
		m, err := Open(filepath.Join(dir, "state.db"))
		require.NoError(t, err)
		replica, err := service.Open(t.Context(), nil, config, m)
		require.NoError(t, err)
		_, err = replica.Propose(t.Context(), Command{Key: strings.Repeat("k", bbolt.MaxKeySize+1)})
		require.ErrorIs(t, err, service.ErrRejected)
		previous, err := replica.Propose(t.Context(), Command{Key: "k", Value: []byte(want + "x")})
		require.NoError(t, err)
		require.Equal(t, want, string(previous))
		require.NoError(t, replica.Close(t.Context()))
		require.NoError(t, m.Close())
	}
}
