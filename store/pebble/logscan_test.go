package pebble

import (
	"context"
	"encoding/binary"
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

// putSized writes the i-th key of load with a value of the given size, and waits for its ticket.
func putSized(ctx context.Context, db *DB, i, size int, level store.Durability) error {
	ticket, err := db.Apply(ctx, put(fmt.Sprintf("k%04d", i), strings.Repeat("v", size)), level)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

// crashedWithValues returns the files that a power loss leaves after one durable batch per size.
func crashedWithValues(t *testing.T, sizes []int) (content map[string]string) {
	disk := vfs.NewCrashableMem()
	require.NoError(t, with(home, Config{fs: disk}, func(ctx context.Context, db *DB) error {
		for i, size := range sizes {
			require.NoError(t, putSized(ctx, db, i, size, store.Durable))
		}
		content = files(t, disk.CrashClone(vfs.CrashCloneCfg{}))
		return nil
	}))
	return content
}

func logsOf(content map[string]string) []uint64 {
	return fileNumbers(slices.Collect(maps.Keys(content)), "", ".log")
}

// edited returns a disk with the given files, after edit has changed one log.
func edited(t *testing.T, content map[string]string, log uint64, edit func([]byte)) *vfs.MemFS {
	content = maps.Clone(content)
	b := []byte(content[logName(log)])
	edit(b)
	content[logName(log)] = string(b)
	return restored(t, content)
}

// After a power cut, damage before the last block and the last few synced batches is reported, however
// large the batches are.
func TestDamageToADurableBatchIsReported(t *testing.T) {
	for _, size := range []int{50, 2000, 20_000, 70_000} {
		count := min(1_500_000/size, max(100, 40_000/size))
		content := crashedWithValues(t, slices.Repeat([]int{size}, count))
		log := slices.Max(logsOf(content))
		text := content[logName(log)]
		protected := strings.Index(text, fmt.Sprintf("k%04d", count-5)) / logBlockBytes * logBlockBytes
		require.Greater(t, protected, size)
		for at := 0; at < protected; at += max(1, protected/long.N(4, 100)) {
			disk := edited(t, content, log, func(b []byte) { b[at] ^= 1 << (at % 8) })
			require.ErrorIs(t, with(home, Config{fs: disk}, nothing), ErrCorrupt, "values of %d bytes, offset %d", size, at)
		}
	}
}

// A chunk that carries the next log's number does not end its log.
func TestADamagedLogNumberIsNoTrailer(t *testing.T) {
	content := crashedWithValues(t, slices.Repeat([]int{20_000}, 100))
	logs := logsOf(content)
	require.Greater(t, len(logs), 2)
	require.Contains(t, content[logName(slices.Max(logs))], "k0090", "the newest log needs more than a few batches")
	for _, log := range logs {
		disk := edited(t, content, log, func(b []byte) { b[7]++ })
		err := with(home, Config{fs: disk}, nothing)
		require.ErrorIs(t, err, ErrCorrupt, logName(log))
		require.ErrorContains(t, err, storedPath(logName(log))+" is damaged at offset 0")
	}
}

func TestATruncatedClosedLogIsReported(t *testing.T) {
	content := crashedWithValues(t, slices.Repeat([]int{20_000}, 80))
	log := logsOf(content)[1]
	text, cuts := content[logName(log)], 0
	require.NoError(t, scanLog(renamedLogs{restored(t, content)}, home, log, func(c chunk) bool {
		content[logName(log)] = text[:c.offset]
		require.ErrorIs(t, with(home, Config{fs: restored(t, content)}, nothing), ErrCorrupt, "cut at %d", c.offset)
		cuts++
		return c.valid
	}))
	require.Greater(t, cuts, 10)
}

// A power loss during a sync can keep the end of a write and lose its start.
func TestAWriteTornAtItsStartIsNoCorruption(t *testing.T) {
	for _, durable := range []int{0, 1, 5} {
		content := crashedWithValues(t, append(slices.Repeat([]int{500}, durable), 70_000))
		log := slices.Max(logsOf(content))
		var start int64 // of the last batch
		require.NoError(t, scanLog(renamedLogs{restored(t, content)}, home, log, func(c chunk) bool {
			if c.offset < logBlockBytes {
				start = c.offset
			}
			return true
		}))
		torn := files(t, edited(t, content, log, func(b []byte) { clear(b[start:4096]) }))
		_, err := Verify(t.Context(), home, Config{fs: restored(t, torn)})
		require.NoError(t, err)

		// The recovery may be interrupted too.
		for i := int32(0); ; i += int32(long.N(5, 1)) {
			disk, at := restored(t, torn), errorfs.OnIndex(i)
			failing := errorfs.Wrap(disk, errorfs.ErrInjected.If(errorfs.And(errorfs.Writes, at)))
			err := with(home, Config{fs: failing}, nothing)
			holds(t, restored(t, files(t, disk)), durable, fmt.Sprintf("%d durable, change %d", durable, i))
			if at.Index.Load() >= 0 {
				require.NoError(t, err)
				break
			}
		}
	}
}

// chunkClaiming returns a valid chunk of a log, which says how many bytes were synced.
func chunkClaiming(log, synced uint64) []byte {
	b := make([]byte, chunkHeaderBytes)
	b[6] = 9 // the type of a whole record
	binary.LittleEndian.PutUint32(b[7:], uint32(log))
	binary.LittleEndian.PutUint64(b[11:], synced)
	binary.LittleEndian.PutUint32(b, checksum(b[6:]))
	return b
}

// A power loss tears a write whose value holds chunks of the same log.
func TestChunksInATornValueAreNoCorruption(t *testing.T) {
	content := crashedWithValues(t, []int{500, 500, 500, 5000})
	log := slices.Max(logsOf(content))
	start := strings.Index(content[logName(log)], "k0003") - chunkHeaderBytes - 14 // a batch's header, a kind and a length
	require.NotZero(t, readChunk([]byte(content[logName(log)][start:]), log).size)
	for name, c := range map[string]struct {
		lostFrom, lostTo int
		claims           []uint64
	}{
		"the end is lost":                {4096, 8192, []uint64{2000, 2001, 2002}},
		"the start is lost, claims high": {start, 2048, []uint64{1 << 40}},
		"the start is lost, claims near": {start, 2048, []uint64{2000, 2001, 2002}},
		"the start is lost, claims low":  {start, 2048, []uint64{0, 1, 2}},
	} {
		disk := edited(t, content, log, func(b []byte) {
			for i, synced := range c.claims {
				copy(b[3000+i*chunkHeaderBytes:], chunkClaiming(log, synced))
			}
			require.True(t, readChunk(b[3000:], log).valid)
			clear(b[c.lostFrom:c.lostTo])
		})
		holds(t, disk, 3, name)
	}
}
