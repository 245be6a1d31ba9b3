package pebble

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/store"
)

// After a crash, a flipped bit or a cut in the manifest is reported, or loses nothing.
func TestManifestDamageAfterCrash(t *testing.T) {
	for _, runs := range [][]int{{30}, {150}, {10, 5}, {60, 100}} {
		damageManifest(t, Config{}, nil, 0, runs)
	}
	damageManifest(t, Config{}, recoveryWithoutLogs(t, 5), 5, []int{100}) // a flush makes its manifest
}

// A store that runs for long replaces its manifest, in a flush or a compaction.
func TestDamageToAReplacedManifest(t *testing.T) {
	for batches := 100; batches < long.N(101, 300); batches += 13 {
		damageManifest(t, Config{manifestBytes: 1}, nil, 0, []int{batches})
	}
}

// A manifest has blocks like a log, and an edit may span two of them.
func TestDamageToAManifestOfSeveralBlocks(t *testing.T) {
	disk, count := crashable(t, nil), 0
	var content map[string]string
	var m manifest
	require.NoError(t, with(home, Config{fs: disk, MemTableBytes: 1 << 16}, func(ctx context.Context, db *DB) (err error) {
		for err == nil && len(content[m.name]) < 2*logBlockBytes {
			for end := count + 10; count < end; count++ {
				key := fmt.Sprintf("%0*d", store.KeyBytesMax, count) // edits hold the first and last key of each table
				ticket, err := db.Apply(ctx, put(key, strings.Repeat("v", 20_000)), store.Durable)
				require.NoError(t, err)
				require.NoError(t, ticket.Wait(ctx))
			}
			content = files(t, disk.CrashClone(vfs.CrashCloneCfg{}))
			m, err = readManifest(restored(t, content), home)
		}
		return err
	}))
	reported, whole := flipOne(t, "intact", content, func(got map[string]string) bool { return len(got) == count })
	require.True(t, !reported && whole)
	for at := logBlockBytes - 20; at < logBlockBytes+20; at += long.N(5, 1) {
		damageAt(t, content, m.name, at, count)
	}
	for at := 0; at < len(content[m.name]); at += long.N(5003, 53) {
		damageAt(t, content, m.name, at, count)
	}
}

// damageAt flips a bit of a file at an offset, and then cuts it there. Each is reported, or leaves all count keys.
func damageAt(t *testing.T, content map[string]string, name string, at, count int) {
	flipped := []byte(content[name])
	flipped[at] ^= 1 << (at % 8)
	for how, text := range map[string]string{"flip": string(flipped), "cut": content[name][:at]} {
		damaged, what := maps.Clone(content), fmt.Sprintf("%d keys, %s at %d of %d", count, how, at, len(flipped))
		damaged[name] = text
		reported, whole := flipOne(t, what, damaged, func(got map[string]string) bool { return len(got) == count })
		require.True(t, reported || whole, what)
	}
}

// damageManifest adds batches to a store that holds count, in runs with a restart between them. It
// crashes the last run, and damages the manifest at many places. If cfg limits the manifest, a run
// goes on until that is replaced.
func damageManifest(t *testing.T, cfg Config, content map[string]string, count int, runs []int) {
	disk := crashable(t, content)
	cfg.fs, cfg.MemTableBytes = disk, 1<<16
	for _, batches := range runs {
		require.NoError(t, with(home, cfg, func(ctx context.Context, db *DB) error {
			opened := currentManifest(t, disk)
			for end := count + batches; count < end || cfg.manifestBytes > 0 && currentManifest(t, disk) == opened; count++ {
				require.Less(t, count, 2000, "the manifest is never replaced")
				require.NoError(t, putSized(ctx, db, count, 3000, store.Durable))
			}
			content = files(t, disk.CrashClone(vfs.CrashCloneCfg{}))
			return nil
		}))
	}
	m, err := readManifest(restored(t, content), home)
	require.NoError(t, err)
	text := content[m.name]
	for at := 0; at < len(text); at += long.N(13, 1) {
		damageAt(t, content, m.name, at, count)
	}
	for at := 0; at < len(text); at += 7 + int(binary.LittleEndian.Uint16([]byte(text[at+4:]))) { // between edits
		damageAt(t, content, m.name, at, count)
	}
}

// currentManifest returns the name of the manifest that a power loss would leave in use.
func currentManifest(t *testing.T, disk *vfs.MemFS) string {
	m, err := readManifest(disk.CrashClone(vfs.CrashCloneCfg{}), home)
	require.NoError(t, err)
	return m.name
}

// recoveryWithoutLogs returns a store with n batches whose recovery was killed after it had deleted
// the old log and before it had made a new one.
func recoveryWithoutLogs(t *testing.T, n int) (content map[string]string) {
	disk := restored(t, crashedAfter(t, n, 0))
	noLog := errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && isLog(op.Path) {
			return errorfs.ErrInjected
		}
		return nil
	})
	require.ErrorIs(t, with(home, Config{fs: errorfs.Wrap(disk, noLog)}, nothing), errorfs.ErrInjected)
	content = files(t, disk)
	maps.DeleteFunc(content, func(name, _ string) bool { return isLog(name) })
	return content
}

func TestInterruptedRecoveryOfAnEarlierRelease(t *testing.T) {
	content := recoveryWithoutLogs(t, 5)
	delete(content, logListName)
	holds(t, restored(t, content), 5, "without logs and their list")
}

// The directory is synced between the steps that replace a manifest.
func TestManifestMarkerMovesInOrder(t *testing.T) {
	var mu sync.Mutex
	var steps []string
	record := errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		switch manifest := strings.Contains(op.Path, "MANIFEST"); {
		case op.Kind == errorfs.OpFileSync && op.Path == home:
			steps = append(steps, "sync")
		case op.Kind == errorfs.OpCreate && manifest:
			steps = append(steps, "create")
		case op.Kind == errorfs.OpRemove && manifest:
			steps = append(steps, "remove")
		}
		return nil
	})
	require.NoError(t, with(home, Config{fs: errorfs.Wrap(restored(t, crashedAfter(t, 5, 0)), record)}, nothing))
	require.Contains(t, strings.Join(steps, " "), "create sync create sync remove sync")
}

// The checks after a crash accept all that a power loss can leave, also in the middle of a manifest
// edit, while a manifest is replaced, and during the recovery from an earlier one.
func TestRepeatedPowerLosses(t *testing.T) {
	long.SkipUnlessWide(t)
	for seed := range uint64(long.N(1, 40)) {
		rng, disk, durable := rand.New(rand.NewPCG(seed, 3)), crashable(t, nil), 0
		for round := range 8 {
			sizes := make([]int, rng.IntN(2)*rng.IntN(40))
			for i := range sizes {
				sizes[i] = []int{100, 3000, 10_000, 70_000}[rng.IntN(4)]
			}
			losses := powerLosses(t, disk, rng.Int64N(2), durable, sizes, rng)
			for i, loss := range losses {
				if rng.IntN(long.N(8, 2)) == 0 {
					holds(t, restored(t, loss.files), loss.durable, fmt.Sprintf("seed %d, round %d, loss %d", seed, round, i))
				}
			}
			next := losses[rng.IntN(len(losses))]
			disk, durable = crashable(t, next.files), next.durable
		}
	}
}

// powerLoss is a store's files after a power loss, and the number of batches that were durable by then.
type powerLoss struct {
	files   map[string]string
	durable int
}

// powerLosses opens a store that holds the first keys of load, and writes a batch per size. It returns
// what a power loss could leave before each sync and each creation of a file.
func powerLosses(t *testing.T, disk *vfs.MemFS, manifestBytes int64, durable int, sizes []int, rng *rand.Rand) (losses []powerLoss) {
	var mu sync.Mutex
	cut := errorfs.InjectorFunc(func(op errorfs.Op) error {
		if !slices.Contains([]errorfs.OpKind{errorfs.OpFileSync, errorfs.OpFileSyncData, errorfs.OpCreate}, op.Kind) {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		content := files(t, disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng}))
		synced := files(t, disk.CrashClone(vfs.CrashCloneCfg{}))
		for _, name := range slices.Sorted(maps.Keys(content)) {
			unsynced := len(content[name]) - len(synced[name])
			if name == disk.PathBase(op.Path) && strings.HasPrefix(name, "MANIFEST") && unsynced > 0 {
				content[name] = content[name][:len(content[name])-rng.IntN(unsynced)] // a torn edit
			}
		}
		losses = append(losses, powerLoss{content, durable})
		return nil
	})
	watched := errorfs.Wrap(disk, cut)
	require.NoError(t, with(home, Config{fs: watched, MemTableBytes: 1 << 17, manifestBytes: manifestBytes}, func(ctx context.Context, db *DB) error {
		first := durable
		for i, size := range sizes {
			level := []store.Durability{store.Visible, store.Durable, store.Durable}[i%3]
			require.NoError(t, putSized(ctx, db, first+i, size, level))
			if level == store.Durable {
				mu.Lock()
				durable = first + i + 1
				mu.Unlock()
			}
		}
		return nil
	}))
	return losses
}

// crashable returns a disk on which the given files are durable.
func crashable(t *testing.T, content map[string]string) *vfs.MemFS {
	disk := vfs.NewCrashableMem()
	require.NoError(t, disk.MkdirAll(home, 0o755))
	require.NoError(t, syncDir(disk, "/"))
	for name, text := range content {
		require.NoError(t, replaceFile(disk, home, name, text))
	}
	return disk
}

// Pebble has changed the metadata of its tables before it writes an edit, and may panic if that write fails.
func TestManifestErrorsAreHiddenFromPebble(t *testing.T) {
	for _, name := range []string{"MANIFEST-000007", "marker.manifest.000002.MANIFEST-000007"} {
		for _, kind := range []errorfs.OpKind{errorfs.OpCreate, errorfs.OpFileWrite, errorfs.OpFileSync} {
			f := newFuse(errorfs.Wrap(crashable(t, nil), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == kind && strings.HasSuffix(op.Path, name) {
					return errorfs.ErrInjected
				}
				return nil
			})), home, nil)
			f.mode.Store(running)
			file, err := f.Create(f.PathJoin(home, name), vfs.WriteCategoryUnspecified)
			require.NoError(t, err, name)
			_, err = file.Write([]byte("edit"))
			require.NoError(t, err, name)
			require.NoError(t, file.Sync(), name)
			require.NoError(t, file.Close(), name)
			require.ErrorIs(t, f.cause(), errorfs.ErrInjected, name)
		}
	}
}
