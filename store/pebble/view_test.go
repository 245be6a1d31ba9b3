package pebble

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

func readNothing(context.Context, store.Store) error { return nil }

// modified returns when a directory and each of its files were last changed.
func modified(t *testing.T, dir string) map[string]time.Time {
	times := map[string]time.Time{}
	require.NoError(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && (info.Name() != lockName || runtime.GOOS != "windows") {
			times[path] = info.ModTime()
		}
		return err
	}))
	return times
}

func TestViewWritesNothing(t *testing.T) {
	v := &victim{t: t, dir: t.TempDir()}
	var crashed string
	require.NoError(t, v.run(func() { crashed = v.crash() }))
	require.NoError(t, os.Remove(filepath.Join(crashed, lockName)))
	for _, dir := range []string{v.dir, crashed} {
		before := modified(t, dir)
		var kept store.Store
		err := View(t.Context(), dir, Config{}, func(ctx context.Context, st store.Store) error {
			kept = st
			sum, err := store.WriteCheckpoint(ctx, new(bytes.Buffer), st)
			require.NoError(t, err)
			require.EqualValues(t, len(v.sizes), sum.Entries)
			_, err = st.Apply(ctx, put("k", "v"), store.Durable)
			require.ErrorContains(t, err, "reading only")
			require.ErrorIs(t, with(dir, Config{}, nothing), ErrLocked)
			return errBoom
		})
		require.Equal(t, errBoom, err)
		_, err = kept.Get([]byte("k0000"))
		require.ErrorIs(t, err, store.ErrClosed)
		_, err = Verify(t.Context(), dir, Config{})
		require.NoError(t, err)
		require.Equal(t, before, modified(t, dir))
	}
	missing := filepath.Join(v.dir, "missing")
	require.ErrorIs(t, View(t.Context(), missing, Config{}, readNothing), fs.ErrNotExist)
	require.NoDirExists(t, missing)
}

// lockless is a file system whose locks reach nobody else, like a folder that is shared with a virtual machine.
type lockless struct{ vfs.FS }

func (lockless) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

func TestViewBesideAWriter(t *testing.T) {
	v := &victim{t: t, dir: t.TempDir()}
	require.NoError(t, with(v.dir, Config{}, func(ctx context.Context, db *DB) error {
		v.db = db
		v.write(3, 100)
		require.ErrorIs(t, View(ctx, v.dir, Config{}, readNothing), ErrLocked)
		err := View(ctx, v.dir, Config{fs: lockless{vfs.Default}}, func(context.Context, store.Store) error {
			v.fillLog()
			return nil
		})
		require.ErrorIs(t, err, ErrLocked, "the lock is hidden")
		v.write(3, 100)
		return nil
	}))
	lost, err := v.lost(v.dir)
	require.NoError(t, err)
	require.Zero(t, lost)
}
