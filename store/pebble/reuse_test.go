package pebble

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"

	cockroach "github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

// forgedChunk returns a legacy chunk that sets the key "forged".
func forgedChunk(t *testing.T) []byte {
	var batch cockroach.Batch
	require.NoError(t, batch.Set([]byte("forged"), []byte("1"), nil))
	batchrepr.SetSeqNum(batch.Repr(), 1<<40)
	return legacyChunk(t, batch.Repr())
}

func legacyChunk(t *testing.T, payload []byte) []byte {
	var out bytes.Buffer
	w := record.NewWriter(&out)
	_, err := w.WriteRecord(payload)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return out.Bytes()
}

func TestALogHoldsNothingOfAnEarlierOne(t *testing.T) {
	disk, seen := vfs.NewCrashableMem(), map[uint64]bool{}
	require.NoError(t, with(home, Config{fs: disk, MemTableBytes: 1 << 16}, func(ctx context.Context, db *DB) error {
		for i := range 8 {
			require.NoError(t, putSized(ctx, db, i, 5000, store.Durable))
			require.NoError(t, db.impl.(*database).pebble.Flush()) // starts a log, and makes the last one available for reuse
			db.impl.(*database).pebble.TestOnlyWaitForCleaning()
			content := files(t, disk.CrashClone(vfs.CrashCloneCfg{}))
			logs := logsOf(content)
			newest := slices.Max(logs)
			require.False(t, strings.Contains(content[logName(newest)], "vvvv"), "old values in %s", logName(newest))
			require.LessOrEqual(t, len(logs), 3, "flushed logs are deleted")
			seen[newest] = true
		}
		return nil
	}))
	require.Len(t, seen, 8)
}

// A release that reused logs can leave a stored value right after the last write.
func TestAnOldValueInALogIsNotReplayed(t *testing.T) {
	for name, tail := range map[string][]byte{"a write": forgedChunk(t), "a malformed write": legacyChunk(t, []byte("short"))} {
		for _, count := range []int{0, 3, 20} {
			content := crashedWithValues(t, slices.Repeat([]int{2000}, count))
			log := slices.Max(logsOf(content))
			text := strings.TrimRight(content[logName(log)], "\x00")
			content[logName(log)] = text + string(tail)

			sum, err := Verify(t.Context(), home, Config{fs: restored(t, content)})
			require.NoError(t, err, "%s after %d batches", name, count)
			require.EqualValues(t, count, sum.Entries, name)

			disk := restored(t, content)
			holds(t, disk, count, name)
			sum, err = Verify(t.Context(), home, Config{fs: disk})
			require.NoError(t, err)
			require.EqualValues(t, count, sum.Entries, "%s, after the recovery", name)
		}
	}
}
