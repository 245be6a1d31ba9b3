package pebble

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

// crashedAfter returns the files that a power loss leaves after n durable batches of load.
func crashedAfter(t *testing.T, n, memTableBytes int) (content map[string]string) {
	disk := vfs.NewCrashableMem()
	require.NoError(t, with(home, Config{fs: disk, MemTableBytes: memTableBytes}, func(ctx context.Context, db *DB) error {
		_, err := load(ctx, db, n)
		content = files(t, disk.CrashClone(vfs.CrashCloneCfg{}))
		return err
	}))
	return content
}

// Large memtables leave several unflushed logs, small ones leave tables and flushed logs.
func TestMissingFileIsNoticedOrHarmless(t *testing.T) {
	for _, memTable := range []int{0, 1 << 16} {
		content, refused := crashedAfter(t, 300, memTable), 0
		for name := range content {
			rest := maps.Clone(content)
			delete(rest, name)
			disk := restored(t, rest)
			if err := with(home, Config{fs: disk}, nothing); err == nil {
				holds(t, disk, 300, "without "+name)
			} else if isLog(name) {
				refused++
				require.ErrorIs(t, err, ErrCorrupt)
				require.ErrorContains(t, err, storedPath(name))
				require.True(t, maps.Equal(rest, files(t, disk)), "a refused store is unchanged")
			}
		}
		require.NotZero(t, refused)
	}
}

func TestMissingLogsWithoutAList(t *testing.T) {
	for _, n := range []int{1, 30, 100} {
		content := crashedAfter(t, n, 1<<16)
		delete(content, logListName)
		holds(t, restored(t, content), n, "as an earlier release left it")
		maps.DeleteFunc(content, func(name, _ string) bool { return isLog(name) })
		require.ErrorIs(t, with(home, Config{fs: restored(t, content)}, nothing), ErrCorrupt)
	}
}

func TestInterruptedRecoveryIsNoMissingLog(t *testing.T) {
	content := crashedAfter(t, 5, 0)
	for i := int32(0); ; i++ {
		disk, at := restored(t, content), errorfs.OnIndex(i)
		_ = with(home, Config{fs: errorfs.Wrap(disk, errorfs.ErrInjected.If(errorfs.And(errorfs.Writes, at)))}, nothing)
		holds(t, restored(t, files(t, disk)), 5, fmt.Sprint("change ", i))
		if at.Index.Load() >= 0 {
			return
		}
	}
}

func TestUnrelatedFiles(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "lost+found"), 0))
	for _, name := range []string{".keep", "notes.txt", "marker.txt", "1.log", "node.log", "._000004.log", "MANIFEST-000001.bak"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("mine"), 0o600))
		require.NoError(t, with(dir, Config{}, nothing), name)
		require.NoError(t, os.Remove(filepath.Join(dir, name)))
	}
}

func TestEarlierSealCoversUnrelatedFiles(t *testing.T) {
	disk, _ := filled(t)
	content := files(t, disk)
	delete(content, markerName)
	delete(content, logEndName)
	content["notes.txt"] = "there at Close"
	seal, err := sealed(renamedLogs{restored(t, content)}, home, slices.Sorted(maps.Keys(content)))
	require.NoError(t, err)
	content[markerName], content[".DS_Store"] = seal, "came later"
	require.NoError(t, with(home, Config{fs: restored(t, content)}, nothing))
}

func TestFormatIsPinned(t *testing.T) {
	disk, _ := filled(t)
	for name := range files(t, disk) {
		if strings.HasPrefix(name, "marker.format-version.") {
			require.Equal(t, ".024", filepath.Ext(name))
			require.NoError(t, disk.Rename(home+"/"+name, home+"/"+strings.TrimSuffix(name, "24")+"25"))
		}
	}
	err := with(home, Config{fs: disk}, nothing)
	require.ErrorIs(t, err, ErrVersion)
	require.NotErrorIs(t, err, ErrCorrupt)
	require.ErrorContains(t, with(home, Config{fs: disk, MemTableBytes: math.MaxInt}, nothing), "MemTableBytes")
}

func TestFailedReadIsNoCorruption(t *testing.T) {
	closed, _ := filled(t)
	for _, content := range []map[string]string{files(t, closed), crashedAfter(t, 30, 1<<16)} {
		for i := int32(1); ; i++ {
			var reads atomic.Int32
			inject := errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind.ReadOrWrite() == errorfs.OpIsRead && reads.Add(1) == i {
					return syscall.EMFILE
				}
				return nil
			})
			_, err := Verify(t.Context(), home, Config{fs: errorfs.Wrap(restored(t, content), inject)})
			if reads.Load() < i {
				require.NoError(t, err)
				break
			}
			require.ErrorIs(t, err, syscall.EMFILE, "read %d", i)
			require.NotErrorIs(t, err, ErrCorrupt)
		}
	}
}

func TestVerifyReadsEveryTable(t *testing.T) {
	disk, held := filled(t)
	content := files(t, disk)
	sum, err := Verify(t.Context(), home, Config{fs: disk})
	require.NoError(t, err)
	require.EqualValues(t, len(held), sum.Entries)
	require.True(t, maps.Equal(content, files(t, disk)), "nothing is written")
	tables := 0
	for name, text := range content {
		if isTable(name) {
			tables++
			flipped, damaged := []byte(text), maps.Clone(content)
			flipped[10]++
			damaged[name] = string(flipped)
			_, err := Verify(t.Context(), home, Config{fs: restored(t, damaged)})
			require.ErrorIs(t, err, ErrCorrupt)
			require.ErrorContains(t, err, name)
		}
	}
	require.NotZero(t, tables)
	_, err = Verify(t.Context(), t.TempDir(), Config{})
	require.ErrorIs(t, err, fs.ErrNotExist)
}

func TestBloomFiltersSpareReads(t *testing.T) {
	require.NoError(t, with(home, Config{fs: vfs.NewMem()}, func(ctx context.Context, db *DB) error {
		_, err := load(ctx, db, 200)
		require.NoError(t, err)
		db.impl.(*database).fuse.mode.Store(opening) // no compaction moves the table to the last level
		require.NoError(t, db.impl.(*database).pebble.Flush())
		for i := range 200 {
			_, err := db.Get(fmt.Appendf(nil, "k%04dx", i))
			require.ErrorIs(t, err, store.ErrNotFound)
		}
		stats, err := db.Stats()
		require.Greater(t, stats.FilterHits, int64(190))
		return err
	}))
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestCheckpointIsOneMomentOfAStoreInUse(t *testing.T) {
	var saved bytes.Buffer
	require.NoError(t, with(home, Config{fs: vfs.NewMem(), MemTableBytes: 1 << 16}, func(ctx context.Context, db *DB) error {
		_, err := load(ctx, db, 50)
		require.NoError(t, err)
		_, err = store.WriteCheckpoint(ctx, writerFunc(func([]byte) (int, error) { return 0, syscall.ENOSPC }), db)
		require.ErrorIs(t, err, syscall.ENOSPC)
		sum, err := store.WriteCheckpoint(ctx, writerFunc(func(p []byte) (int, error) {
			_, err := load(ctx, db, 100)
			require.NoError(t, err)
			return saved.Write(p)
		}), db)
		require.EqualValues(t, 50, sum.Entries)
		return err
	}))
	disk := vfs.NewMem()
	require.NoError(t, with(home, Config{fs: disk}, func(ctx context.Context, db *DB) error {
		_, err := store.Restore(ctx, db, &saved)
		require.NoError(t, err)
		return store.AcceptRestored(ctx, db)
	}))
	holds(t, disk, 50, "restored")
}

func TestDamageAroundTheLogsIsNamed(t *testing.T) {
	list := encodeLogList([]uint64{4, 5})
	disk := restored(t, map[string]string{logListName: list, logName(4): ""})
	require.NoError(t, checkListedLogs(disk, home, []uint64{4, 5}, manifest{firstLog: 4}))
	require.ErrorContains(t, checkClosedLog(renamedLogs{disk}, home, 4), "is truncated")

	disk = restored(t, map[string]string{logListName: strings.Replace(list, logName(5)+"\n", "", 1)})
	require.ErrorContains(t, checkListedLogs(disk, home, []uint64{4}, manifest{firstLog: 4}), "fails its checksum")

	whole, cut := manifest{name: "MANIFEST-000001", firstLog: 4}, manifest{name: "MANIFEST-000001", firstLog: 4, cut: true}
	require.NoError(t, checkFirstLog(nil, []uint64{4, 5}, cut, true))
	require.ErrorContains(t, checkFirstLog(nil, []uint64{5}, whole, false), "000004.log is missing")
	require.ErrorContains(t, checkFirstLog(nil, []uint64{5}, whole, true), "MANIFEST-000001 is damaged")
	require.ErrorContains(t, checkFirstLog(nil, []uint64{5}, cut, false), "MANIFEST-000001 is damaged")
}

func TestVerifyFindsNoStoreInAnUnfinishedCreation(t *testing.T) {
	_, err := Verify(t.Context(), home, Config{fs: restored(t, map[string]string{markerName: markerCreating})})
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.ErrorContains(t, err, "holds no store")
}

func TestInterruptedVerifyIsNoVerdict(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	_, err := VerifyEach(ctx, home, Config{fs: restored(t, crashedAfter(t, 2, 0))}, func(store.Entry) { cancel(errBoom) })
	require.ErrorIs(t, err, errBoom)
}
