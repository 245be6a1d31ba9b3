package pebble

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/store"
)

// requireStoredNames requires that a cleaning job finds nothing in a store, and that IsStoreFile knows all of it.
func requireStoredNames(t *testing.T, disk vfs.FS) {
	names, err := disk.List(home)
	require.NoError(t, err)
	require.NotEmpty(t, fileNumbers(names, "", ".wal"))
	for _, name := range names {
		require.NotContains(t, name, ".log")
		require.True(t, IsStoreFile(name), name)
	}
}

// asVersion1 returns a disk with a store's files as v0.9.0 has left them.
func asVersion1(t *testing.T, content map[string]string) *vfs.MemFS {
	content = maps.Clone(content)
	delete(content, logEndName)
	content[markerName] = strings.Replace(content[markerName], "store 2", "store 1", 1)
	disk := crashable(t, nil)
	for name, text := range content {
		require.NoError(t, replaceFile(disk, home, name, text))
	}
	return disk
}

func TestNoFileOfAStoreIsNamedLikeALog(t *testing.T) {
	disk := vfs.NewMem()
	require.NoError(t, with(home, Config{fs: disk, MemTableBytes: 1 << 16}, func(ctx context.Context, db *DB) error {
		_, err := load(ctx, db, 100)
		requireStoredNames(t, disk)
		return err
	}))
	requireStoredNames(t, disk)
}

// The first Open of a store of v0.9.0, closed or killed, is interrupted at each change of the disk.
func TestLogsOfVersion1AreReplaced(t *testing.T) {
	const count = 200
	killed := crashedAfter(t, count, 0)
	require.NotContains(t, killed[logName(slices.Max(logsOf(killed)))], "k0000", "an older log has writes too")
	closed := vfs.NewMem()
	require.NoError(t, with(home, Config{fs: closed}, func(ctx context.Context, db *DB) error {
		_, err := load(ctx, db, count)
		return err
	}))
	for _, content := range []map[string]string{killed, files(t, closed)} {
		sum, err := Verify(t.Context(), home, Config{fs: asVersion1(t, content)})
		require.NoError(t, err)
		require.EqualValues(t, count, sum.Entries)
		for i := int32(0); ; i += int32(long.N(5, 1)) {
			disk, at := asVersion1(t, content), errorfs.OnIndex(i)
			err := with(home, Config{fs: errorfs.Wrap(disk, errorfs.ErrInjected.If(errorfs.And(errorfs.Writes, at)))}, nothing)
			if at.Index.Load() >= 0 {
				require.NoError(t, err)
				requireStoredNames(t, disk)
				break
			}
			for _, left := range []vfs.FS{disk.CrashClone(vfs.CrashCloneCfg{}), disk} {
				// An earlier release must not open a store whose logs it cannot see.
				if names, _ := left.List(home); len(fileNumbers(names, "", ".wal")) > 0 {
					require.Contains(t, files(t, left)[markerName], "synod store 2 ")
				}
				holds(t, left, count, fmt.Sprint("change ", i))
				requireStoredNames(t, left)
			}
		}
	}
}

func TestErrorsNameALogAsTheDiskDoes(t *testing.T) {
	content := crashedAfter(t, 300, 0)
	logs := logsOf(content)
	log := logs[len(logs)-2] // closed, and not yet flushed
	cut, missing := maps.Clone(content), maps.Clone(content)
	cut[logName(log)] = ""
	delete(missing, logName(log))
	for _, damaged := range []map[string]string{cut, missing} {
		for ending, disk := range map[string]vfs.FS{".wal": restored(t, damaged), ".log": asVersion1(t, damaged)} {
			err := View(t.Context(), home, Config{fs: disk}, func(context.Context, store.Store) error { return nil })
			require.ErrorIs(t, err, ErrCorrupt)
			require.ErrorContains(t, err, fmt.Sprintf("log %06d%s is", log, ending))
		}
	}
}
