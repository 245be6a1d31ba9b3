package pebble

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	cockroach "github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

// unopened returns a store in memory, without pebble in it.
func unopened(t *testing.T) (*database, Config) {
	cfg, err := Config{fs: vfs.NewMem()}.withDefaults()
	require.NoError(t, err)
	return newDB(t.Context(), home, cfg), cfg
}

func TestLargestMemTableIsAccepted(t *testing.T) {
	const most = min(math.MaxUint32, math.MaxInt) - 1
	_, err := Config{MemTableBytes: most}.withDefaults()
	require.NoError(t, err)
	_, err = Config{MemTableBytes: most + 1}.withDefaults()
	require.ErrorContains(t, err, "MemTableBytes")
}

func TestShareOfDescriptorsIsBounded(t *testing.T) {
	for reserved, want := range map[int]int{1 << 30: 256, -1 << 30: 8192} {
		reservedFiles.Add(int64(reserved))
		share := reserveFiles()
		releaseFiles(reserved + share)
		require.Equal(t, want, share)
	}
	db, cfg := unopened(t)
	require.Equal(t, 256, db.options(cfg, db.fuse, nil).MaxOpenFiles, "a store that is only verified has no share")
}

func TestEmptyBoundsOfAScanAreNone(t *testing.T) {
	require.NoError(t, with(home, Config{fs: vfs.NewMem()}, func(ctx context.Context, db *DB) error {
		require.NoError(t, putSized(ctx, db, 0, 1, store.Durable))
		// Pebble reuses the buffers of bounds, so the empty ones follow others.
		for _, bounds := range slices.Repeat([][2]string{{"a", "z"}, {"", ""}}, 3) {
			count := 0
			for _, err := range db.Scan([]byte(bounds[0]), []byte(bounds[1])) {
				require.NoError(t, err)
				count++
			}
			require.Equal(t, 1, count, "%q", bounds)
		}
		return nil
	}))
}

func TestEveryBatchTakesSomeRoomAndNeverMoreThanAll(t *testing.T) {
	db := &database{queueBytesMax: 4}
	require.Equal(t, 1, db.weight(item{batch: new(store.Batch)}))
	require.Equal(t, 4, db.weight(item{batch: put("key", "value")}))
}

func TestWriterWaitsOnlyAboveTheLimitOfMemTables(t *testing.T) {
	db, _ := unopened(t)
	var err error
	db.pebble, err = cockroach.Open(home, &cockroach.Options{FS: vfs.NewMem(), Logger: logger{db.fuse}})
	require.NoError(t, err)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for excess, want := range []error{nil, context.Canceled} {
		db.memBytesMax = db.pebble.Metrics().MemTable.Size - uint64(excess)
		db.bump()
		require.ErrorIs(t, db.makeRoom(ended), want)
	}
	require.NoError(t, db.pebble.Close())
}

func TestAbandonLeavesAMissingOrWedgedEngineAlone(t *testing.T) {
	db, _ := unopened(t)
	require.NoError(t, db.abandon())

	db, _ = unopened(t)
	db.pebble = new(cockroach.DB) // its Close would panic
	db.wedged.Store(true)
	require.NoError(t, db.abandon())
}

// eager is a database that always wants a compaction.
type eager struct{ cockroach.DBForCompaction }

func (eager) GetAllowedWithoutPermission() int { return 1 }

func (eager) GetWaitingCompaction() (bool, cockroach.WaitingCompaction) {
	return true, cockroach.WaitingCompaction{}
}

func TestOnlyARunningIntactStoreCompacts(t *testing.T) {
	f := newFuse(vfs.NewMem(), home, nil)
	compacts := func(want bool) {
		t.Helper()
		waiting, _ := fused{eager{}, f}.GetWaitingCompaction()
		require.Equal(t, want, waiting)
		require.Equal(t, want, fused{eager{}, f}.GetAllowedWithoutPermission() > 0)
	}
	compacts(false)
	f.mode.Store(running)
	compacts(true)
	f.blow(errors.New("disk failure"))
	compacts(false)
}

func TestFailuresAreHiddenFromPebbleWhileItOpens(t *testing.T) {
	failure := errors.New("disk failure")
	for mode, want := range map[int32]error{opening: nil, running: failure} {
		f := newFuse(vfs.NewMem(), home, nil)
		f.mode.Store(mode)
		require.ErrorIs(t, f.try(func() error { return failure }), want)
		require.ErrorIs(t, f.cause(), failure)
		require.NoError(t, (&muteFile{fuse: f}).Prefetch(0, 1))
	}
}

// preallocating is a file that notes a wish for room, and takes none.
type preallocating struct {
	vfs.File
	wished *bool
}

func (p preallocating) Preallocate(int64, int64) error {
	*p.wished = true
	return nil
}

func TestLogIsNotPreallocatedOnADiskWithLittleRoom(t *testing.T) {
	f := newFuse(vfs.Default, t.TempDir(), nil)
	for length, want := range map[int64]bool{1: true, math.MaxInt64: false} {
		wished := false
		require.NoError(t, (&muteFile{preallocating{wished: &wished}, f}).Preallocate(0, length))
		require.Equal(t, want, wished, "%d bytes", length)
	}
}

func TestWhenALogIsPadded(t *testing.T) {
	for name, c := range map[string]struct {
		zeros, added int
		padded       bool
	}{
		"less than a chunk":      {0, chunkHeaderBytes - 1, false},
		"the shortest chunk":     {0, chunkHeaderBytes, true},
		"up to the last zero":    {100, 100, false},
		"beyond the last zero":   {100, 101, true},
		"the largest small sync": {0, smallSyncBytes, true},
		"a large sync":           {0, smallSyncBytes + 1, false},
	} {
		file, err := vfs.NewMem().Create("log", vfs.WriteCategoryUnspecified)
		require.NoError(t, err)
		log := &paddedLog{File: file, size: int64(c.zeros), average: int64(c.added), onSync: func(int64) {}}
		_, err = log.Write(make([]byte, c.added))
		require.NoError(t, errors.Join(err, log.SyncData()))
		info, err := file.Stat()
		require.NoError(t, err)
		require.Equal(t, c.padded, info.Size() > int64(c.added), name)
	}
}

func TestStepOfReclaimEndsAtItsSize(t *testing.T) {
	for size, want := range map[uint64]string{reclaimBytes - 1: `["a" "b\x00"]`, reclaimBytes: `["a" "b" "b\x00"]`} {
		tables := make([]cockroach.SSTableInfo, 2)
		for i, key := range []string{"a", "b"} {
			tables[i].Smallest.UserKey, tables[i].Largest.UserKey = []byte(key), []byte(key)
			tables[i].Size = size
		}
		require.Equal(t, want, fmt.Sprintf("%q", reclaimBounds(tables)))
	}
}

func TestVisibleBatchPaysForNoSync(t *testing.T) {
	for level, want := range map[store.Durability]error{store.Visible: store.ErrNotFound, store.Written: nil} {
		disk := vfs.NewCrashableMem()
		var crashed vfs.FS
		require.NoError(t, with(home, Config{fs: disk}, func(ctx context.Context, db *DB) error {
			ticket, err := db.Apply(ctx, put("key", "value"), level)
			require.NoError(t, err)
			require.NoError(t, ticket.Wait(ctx))
			crashed = disk.CrashClone(vfs.CrashCloneCfg{})
			return nil
		}))
		require.ErrorIs(t, with(home, Config{fs: crashed}, func(_ context.Context, db *DB) error {
			_, err := db.Get([]byte("key"))
			return err
		}), want)
	}
}
