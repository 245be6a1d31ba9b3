package pebble

import (
	"context"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

func TestSmallSyncsRarelyExtendTheLog(t *testing.T) {
	disk, sizes := vfs.NewCrashableMem(), map[int]bool{}
	require.NoError(t, with(home, Config{fs: disk}, func(ctx context.Context, db *DB) error {
		for i := range 50 {
			require.NoError(t, putSized(ctx, db, i, 1000, store.Durable))
			content := files(t, disk.CrashClone(vfs.CrashCloneCfg{}))
			sizes[len(content[logName(slices.Max(logsOf(content)))])] = true
		}
		holds(t, disk.CrashClone(vfs.CrashCloneCfg{}), 50, "after a crash")
		return nil
	}))
	require.Len(t, sizes, 1)
	holds(t, disk, 50, "after Close")
}

func TestAnUnusedLogIsNotPadded(t *testing.T) {
	disk := vfs.NewMem()
	require.NoError(t, with(home, Config{fs: disk}, nothing))
	content := files(t, disk)
	require.Less(t, len(content[logName(slices.Max(logsOf(content)))]), 100)
}

func TestPaddingFollowsTheSizeOfSyncs(t *testing.T) {
	file, err := vfs.NewMem().Create("log", vfs.WriteCategoryUnspecified)
	require.NoError(t, err)
	log := &paddedLog{File: file, onSync: func(int64) {}}
	var written []byte
	zerosAfter := func(syncs, size int) int {
		for range syncs {
			data := slices.Repeat([]byte{1}, size)
			written = append(written, data...)
			_, err := log.Write(data)
			require.NoError(t, err)
			require.NoError(t, log.SyncData())
		}
		info, err := file.Stat()
		require.NoError(t, err)
		content := make([]byte, info.Size())
		_, err = file.ReadAt(content, 0)
		require.NoError(t, err)
		require.True(t, slices.Equal(written, content[:len(written)]), "no data is overwritten")
		return len(content) - len(written)
	}
	require.Positive(t, zerosAfter(200, 4<<10))
	require.Zero(t, zerosAfter(20, 64<<10))
	require.Positive(t, zerosAfter(20, 4<<10))
}
