package service

import (
	"context"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/harness/rot"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

func requireRemedy(t *testing.T, err error) {
	t.Helper()
	require.ErrorIs(t, err, pebble.ErrCorrupt)
	require.ErrorIs(t, err, ErrDataLost)
	require.Equal(t, 1, strings.Count(err.Error(), "replace the member"), err)
}

func TestACorruptStoreNamesItsRemedy(t *testing.T) {
	for _, pattern := range []string{"0*.wal", "SYNOD"} {
		c, _ := soleMember(t, "")
		paths, err := filepath.Glob(filepath.Join(c.Dir, storeDir, pattern))
		require.NoError(t, err)
		require.NoError(t, os.Remove(paths[len(paths)-1]))
		requireRemedy(t, second(openOnce(t, c)))
	}
}

func TestADamagedGenerationFileNamesItsRemedy(t *testing.T) {
	c, file := soleMember(t, "")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	require.ErrorContains(t, second(openOnce(t, c)), "delete that damaged file")
	require.NoError(t, os.Remove(file))
	result, err := openOnce(t, c)
	require.NoError(t, err)
	require.Equal(t, 2, result.Count)
}

// openOnDisk opens a member whose DiskMap has a store of its own.
func openOnDisk(ctx context.Context, t *testing.T, s *registry.Scope, c Config) (*Replica[increment, counted], *pebble.DB) {
	db, err := pebble.Open(s, filepath.Join(c.Dir, "state"), pebble.Config{})
	require.NoError(t, err)
	m, err := OpenDiskMap(ctx, db, "")
	require.NoError(t, err)
	c.Timeout = 100 * time.Millisecond
	r, err := Open(ctx, nil, c, diskTally{m})
	require.NoError(t, err)
	t.Cleanup(func() { _ = r.Close(context.Background()) }) // it repeats the failure
	return r, db
}

// A member that has nothing to write stops when a read fails one of its stores.
func TestAnIdleMemberStopsWhenAReadFailsItsStore(t *testing.T) {
	for _, ofMap := range []bool{false, true} {
		c := Config{Dir: t.TempDir()}
		id, err := Init(c.Dir)
		require.NoError(t, err)
		c.Peers = []string{string(id) + "@127.0.0.1:0"}
		_ = registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error { // closing a failed store is an error
			ctx, cancel := context.WithTimeout(ctx, time.Minute)
			defer cancel()
			r, db := openOnDisk(ctx, t, s, c)
			require.NoError(t, second(r.Propose(ctx, increment{Name: "n"})))
			if !ofMap {
				db = r.Node().Store().(*pebble.DB)
			}
			rot.Fail(t, db)
			failure := r.Wait(ctx)
			require.ErrorIs(t, failure, store.ErrFailed)
			require.ErrorIs(t, failure, ErrDataLost)
			require.ErrorContains(t, failure, "replace the member")
			require.ErrorIs(t, r.Barrier(ctx), ErrStopped)
			return nil
		})
	}
}

// unreadable is a store whose reads fail for a while, as they do without free descriptors.
type unreadable struct {
	store.Store
	failing *atomic.Bool
}

func (u unreadable) Get(key []byte) ([]byte, error) {
	if u.failing.Load() {
		return nil, fmt.Errorf("read: %w", syscall.EMFILE)
	}
	return u.Store.Get(key)
}

func (u unreadable) Scan(from, to []byte) iter.Seq2[store.Entry, error] {
	if u.failing.Load() {
		return func(yield func(store.Entry, error) bool) { yield(store.Entry{}, syscall.EMFILE) }
	}
	return u.Store.Scan(from, to)
}

// A rejection would be final for the client, although another member can answer.
func TestAFailedReadDoesNotRejectAQuery(t *testing.T) {
	st := unreadable{store.NewMemory(), new(atomic.Bool)}
	m, err := OpenDiskMap(t.Context(), st, "")
	require.NoError(t, err)
	query := Query[bool, []byte]("read")
	c := Config{Dir: t.TempDir(), Timeout: 100 * time.Millisecond}
	c.Queries = []Handler{query.Handle(func(tx *stm.Tx, scan bool) ([]byte, error) {
		if scan {
			for e, err := range m.From(tx, "") {
				return e.Value, err
			}
		}
		return m.Get(tx, "n")
	})}
	id, err := Init(c.Dir)
	require.NoError(t, err)
	c.Peers = []string{string(id) + "@127.0.0.1:0"}
	r, err := Open(t.Context(), nil, c, diskTally{m})
	require.NoError(t, err)
	defer r.Close(t.Context())
	st.failing.Store(true)
	defer st.failing.Store(false)
	for _, argument := range []byte{0xf4, 0xf5} { // false and true in CBOR
		_, err = r.group.(*group).server.runHandler(t.Context(), c.Queries[0], wire.Request{Body: []byte{argument}}, true)
		require.ErrorIs(t, err, ErrUnavailable)
		require.ErrorContains(t, err, syscall.EMFILE.Error())
	}
}
