package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

func TestExportLeavesTheStoreUnchanged(t *testing.T) {
	t.Parallel()
	dir, folders := initFolders(t, 1, "--consensus", "tendermint")
	mustRun(t, "up", "--data-dir", dir, "--until-block", "2")
	before := folder.LastWritten(folders[0])
	mustRun(t, "store", "export", "--home", folders[0], "--out", filepath.Join(t.TempDir(), "state"))
	require.Equal(t, before, folder.LastWritten(folders[0]))

	t.Run("unless the ledger writes, which is then opened only once", func(t *testing.T) {
		s := core.Spec()
		open, opened := s.Open, 0
		s.Open = func(ctx context.Context, n spec.Node) (core.Config, error) {
			opened++
			if err := putKeys(ctx, n.Store, "1", "mine/schema"); err != nil {
				return core.Config{}, err
			}
			return open(ctx, n)
		}
		a, err := app.New(s)
		require.NoError(t, err)
		export := []string{"store", "export", "--home", folders[0], "--out", filepath.Join(t.TempDir(), "state")}
		require.NoError(t, Run(t.Context(), a, export, io.Discard, io.Discard))
		require.Equal(t, 1, opened)
		require.NoError(t, folder.ViewStore(t.Context(), folders[0], func(_ context.Context, st store.Store) error {
			_, err := st.Get([]byte("mine/schema"))
			return err
		}))
	})
}

func putKeys(ctx context.Context, st store.Store, value string, keys ...string) error {
	var b store.Batch
	for _, key := range keys {
		b.Put([]byte(key), []byte(value))
	}
	ticket, err := st.Apply(ctx, &b, store.Durable)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

func placeWithKeys(t *testing.T, keys ...string) folder.Place {
	at := folder.Place{Home: t.TempDir()}
	require.NoError(t, folder.WithStore(t.Context(), at.Home, func(ctx context.Context, st store.Store) error {
		return putKeys(ctx, st, "old", keys...)
	}))
	return at
}

func TestScanKeepsItsSnapshotThroughTheFirstWrite(t *testing.T) {
	t.Parallel()
	for _, writeAt := range []string{"a", "a\x00", "c"} {
		var seen []string
		at := placeWithKeys(t, "a", "a\x00", "c", "z")
		require.NoError(t, openOnDemand(t.Context(), at, func(ctx context.Context, st store.Store) error {
			runtime.LockOSThread() // as a ledger with a database in C may
			defer runtime.UnlockOSThread()
			for entry, err := range st.Scan(nil, []byte("z")) {
				require.NoError(t, err)
				seen = append(seen, string(entry.Key)+"="+string(entry.Value))
				if string(entry.Key) == writeAt {
					require.NoError(t, putKeys(ctx, st, "new", "a\x00", "b", "c", "d"))
				}
			}
			value, err := st.Get([]byte("c"))
			require.Equal(t, "new", string(value))
			return err
		}))
		require.Equal(t, []string{"a=old", "a\x00=old", "c=old"}, seen, "a write at %q", writeAt)
	}
}

func TestStoreThatCannotBeWrittenStaysReadable(t *testing.T) {
	t.Parallel()
	at := placeWithKeys(t, "a")
	readOnly := errors.New("the files are read-only")
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		st := newOnDemandStore(ctx, s, at)
		defer st.Close()
		hold, holds := st.hold, 0
		st.hold = func(open storeOpener) (store.Store, func() error, error) {
			holds++
			if holds == 2 {
				return nil, nil, readOnly
			}
			return hold(open)
		}
		require.NoError(t, st.open(openToRead))
		require.ErrorIs(t, putKeys(ctx, st, "new", "a"), readOnly)
		value, err := st.Get([]byte("a"))
		require.NoError(t, err)
		require.Equal(t, "old", string(value))
		require.NoError(t, st.Close())
		_, err = st.Get([]byte("a"))
		require.ErrorIs(t, err, store.ErrClosed)
		return nil
	}))
}

// A new log stands in for a node whose lock is not seen.
func TestStoreThatChangesIsNotOpenedForWriting(t *testing.T) {
	t.Parallel()
	at := placeWithKeys(t, "a")
	require.ErrorIs(t, openOnDemand(t.Context(), at, func(ctx context.Context, st store.Store) error {
		require.NoError(t, os.WriteFile(filepath.Join(folder.StoreDir(at.Home), "999999.wal"), nil, 0o600))
		require.ErrorIs(t, putKeys(ctx, st, "new", "a"), pebble.ErrLocked)
		return nil
	}), pebble.ErrLocked)
}
