package pebble

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/store"
)

const (
	syncedWrites = 5 // precede the last group of a lastSync
	sectorBytes  = 512
	pageBytes    = 4096
)

// lastSync is a store before its last sync, and the log that this sync would have left.
type lastSync struct {
	before   map[string]string
	recorded string // in SYNOD.end after that sync
	number   uint64
	log      []byte
	from, to int // the bytes that the sync adds
}

// newLastSync writes the values with one sync.
func newLastSync(t *testing.T, values ...string) (s lastSync) {
	disk := vfs.NewCrashableMem()
	end := func(disk vfs.FS) (end int) {
		require.NoError(t, scanLog(renamedLogs{disk}, home, s.number, func(c chunk) bool {
			if c.valid {
				end = int(c.offset) + c.size
			}
			return c.valid
		}))
		return end
	}
	require.NoError(t, with(home, Config{fs: disk}, func(ctx context.Context, db *DB) error {
		for i := range syncedWrites {
			require.NoError(t, putSized(ctx, db, i, 300, store.Durable))
		}
		s.before = files(t, disk)
		s.number = slices.Max(logsOf(s.before))
		s.from = end(disk)
		for i, value := range values {
			level := store.Visible
			if i == len(values)-1 {
				level = store.Durable
			}
			ticket, err := db.Apply(ctx, put(fmt.Sprintf("k%04d", syncedWrites+i), value), level)
			require.NoError(t, err)
			require.NoError(t, ticket.Wait(ctx))
		}
		s.to, s.recorded = end(disk), files(t, disk)[logEndName]
		s.log = append([]byte(files(t, disk)[logName(s.number)])[:s.to], make([]byte, 2*pageBytes)...)
		return nil
	}))
	return s
}

// store returns the store of a process that was killed after the sync, with another content of its log.
func (s lastSync) store(t *testing.T, log []byte) vfs.FS { return s.storeWith(t, log, s.recorded) }

// torn returns the store of a machine that lost power during the sync.
func (s lastSync) torn(t *testing.T, log []byte) vfs.FS {
	return s.storeWith(t, log, s.before[logEndName])
}

func (s lastSync) storeWith(t *testing.T, log []byte, recorded string) vfs.FS {
	content := maps.Clone(s.before)
	content[logName(s.number)], content[logEndName] = string(log), recorded
	return restored(t, content)
}

// checkLogsOf is the part of Open that judges the logs. It is fast enough to try every byte.
func checkLogsOf(disk vfs.FS) error {
	_, err := checkLogs(renamedLogs{disk}, home, false)
	return err
}

func (s lastSync) flipped(bit int) []byte {
	log := slices.Clone(s.log)
	log[bit/8] ^= 1 << (bit % 8)
	return log
}

func TestAnyDamageToTheLastWriteIsReportedAfterAKill(t *testing.T) {
	s := newLastSync(t, strings.Repeat("v", 100))
	holds(t, s.store(t, s.log), syncedWrites+1, "no damage")
	want := fmt.Sprintf("damaged at offset %d,", s.from)
	for at := s.from; at < s.to; at++ {
		require.ErrorContains(t, checkLogsOf(s.store(t, s.flipped(8*at+at%8))), want, "flipped at %d", at)
		require.ErrorContains(t, checkLogsOf(s.store(t, s.log[:at])), want, "cut at %d", at)
	}
	disk := s.store(t, s.log[:s.from])
	err := with(home, Config{fs: disk}, nothing)
	require.ErrorIs(t, err, ErrCorrupt)
	require.ErrorContains(t, err, fmt.Sprintf("%06d.wal is %s", s.number, want))
	require.ErrorIs(t, View(t.Context(), home, Config{fs: disk}, func(context.Context, store.Store) error { return nil }), ErrCorrupt)
}

// A block ends in up to 18 zeros, which are synced and belong to no chunk.
func TestZerosAtTheEndOfABlock(t *testing.T) {
	probe := newLastSync(t, strings.Repeat("v", 20_000))
	for _, tail := range []int{0, 1, trailerBytes, chunkHeaderBytes - 1} {
		value := strings.Repeat("v", 20_000+logBlockBytes-tail-probe.to)
		s := newLastSync(t, value)
		require.Equal(t, logBlockBytes-tail, s.to)
		holds(t, s.store(t, s.log[:logBlockBytes]), syncedWrites+1, fmt.Sprint("the log ends in a tail of ", tail))

		s = newLastSync(t, value, "later")
		require.Error(t, checkLogsOf(s.store(t, s.flipped(8*(logBlockBytes-1)))), "a tail of %d", tail)
		require.Error(t, checkLogsOf(s.store(t, s.log[:logBlockBytes])), "a tail of %d", tail)
	}
}

// A power cut can leave any earlier record, a mixture of two, or none.
func TestAnOldOrTornRecordRefusesNoStore(t *testing.T) {
	s := newLastSync(t, strings.Repeat("v", 100))
	earlier := s.before[logEndName]
	records := []string{"", string(logEnd{}.encode(new(logEndText))), strings.Repeat("f", len(earlier)), strings.Repeat("\x00", len(earlier))}
	records = append(records, "1"+earlier[1:]) // a later log, but for the checksum
	for at := range len(earlier) {
		records = append(records, s.recorded[:at], s.recorded[:at]+earlier[at:], earlier[:at]+s.recorded[at:])
	}
	for _, record := range records {
		require.NoError(t, checkLogsOf(s.storeWith(t, s.log, record)), "%q", record)
	}
}

// The power fails before each change of the disk in turn. All that was synced remains, with the newest record.
func TestTheRecordIsNeverAheadOfTheLog(t *testing.T) {
	for i := int32(0); ; i += int32(long.N(3, 1)) {
		disk, at := vfs.NewCrashableMem(), errorfs.OnIndex(i)
		durable := 0
		failing := errorfs.Wrap(disk, errorfs.ErrInjected.If(errorfs.And(errorfs.Writes, at)))
		err := with(home, Config{fs: failing, MemTableBytes: 1 << 16}, func(ctx context.Context, db *DB) (err error) {
			durable, err = load(ctx, db, 25)
			return err
		})
		if durable > 0 {
			content := files(t, disk.CrashClone(vfs.CrashCloneCfg{}))
			content[logEndName] = files(t, disk)[logEndName]
			holds(t, restored(t, content), durable, fmt.Sprint("change ", i))
		}
		if at.Index.Load() >= 0 {
			require.NoError(t, err)
			return
		}
	}
}

// An interrupted copy over an older store can bring only the record.
func TestARecordOfALaterLogIsCorruption(t *testing.T) {
	closed, _ := filled(t)
	for _, content := range []map[string]string{files(t, closed), crashedAfter(t, 3, 0)} {
		later := slices.Max(logsOf(content)) + 3
		content[logEndName] = string(logEnd{later, 100}.encode(new(logEndText)))
		err := with(home, Config{fs: restored(t, content)}, nothing)
		require.ErrorIs(t, err, ErrCorrupt)
		require.ErrorContains(t, err, fmt.Sprintf("%06d.wal is missing", later))
	}
}

func TestPortableEndOfTheLog(t *testing.T) {
	require.Equal(t, "SYNOD.end", logEndName)
	require.Equal(t, "0000000000000005 0000000000001000 39bf6098\n", string(logEnd{5, 4096}.encode(new(logEndText))))
}

// tear returns a log in which a power cut has kept the byte at an offset from the disk. It may change log.
type tear func(r *rand.Rand, s lastSync, log []byte, at int) []byte

func tears(otherLog []byte) map[string]tear {
	// The page in which the last sync has ended is not new, so its rest holds zeros.
	stalePage := func(fill func(r *rand.Rand, page []byte, start int)) tear {
		return func(r *rand.Rand, s lastSync, log []byte, at int) []byte {
			if start := at / pageBytes * pageBytes; start >= s.from {
				fill(r, log[start:start+pageBytes], start)
			} else {
				clear(log[s.from : start+pageBytes])
			}
			return log
		}
	}
	return map[string]tear{
		"the file ends early": func(_ *rand.Rand, _ lastSync, log []byte, at int) []byte { return log[:at] },
		"the write stops inside a sector": func(_ *rand.Rand, _ lastSync, log []byte, at int) []byte {
			clear(log[at:])
			return log
		},
		"one sector is partly written": func(_ *rand.Rand, _ lastSync, log []byte, at int) []byte {
			clear(log[at : at/sectorBytes*sectorBytes+sectorBytes])
			return log
		},
		"sectors arrive in any order": func(r *rand.Rand, s lastSync, log []byte, at int) []byte {
			for start := at / sectorBytes * sectorBytes; start < s.to; start += sectorBytes {
				if start <= at || r.IntN(3) == 0 {
					clear(log[max(start, s.from) : start+sectorBytes])
				}
			}
			return log
		},
		"a new block has another file's content": stalePage(func(r *rand.Rand, page []byte, _ int) {
			for i := range page {
				page[i] = byte(r.Uint32())
			}
		}),
		"a new block has another log's content": stalePage(func(_ *rand.Rand, page []byte, start int) { copy(page, otherLog[start:]) }),
	}
}

// No power cut makes an undamaged store look corrupt, wherever it tears the last sync.
func TestATornWriteIsNoCorruption(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	other := crashedWithValues(t, slices.Repeat([]int{20_000}, 100))
	otherNumber := slices.Max(logsOf(other))
	shapes := tears([]byte(other[logName(otherNumber)]))
	for _, sizes := range [][]int{{1, 200, 200, 700, 700, 3000, 3000}, {40_000}} {
		var values []string
		for _, size := range sizes {
			values = append(values, strings.Repeat("v", size))
		}
		s := newLastSync(t, values...)
		require.NotEqual(t, otherNumber, s.number)
		step := (s.to-s.from)/long.N(long.Slow.Width(300, 3000), 100_000) | 1 // odd, so that it meets all places in a sector
		for _, name := range slices.Sorted(maps.Keys(shapes)) {
			torn := func(at int) []byte { return shapes[name](r, s, slices.Clone(s.log), at) }
			for at := s.to - 1; at >= s.from; at -= step {
				require.NoError(t, checkLogsOf(s.torn(t, torn(at))), "%s, at %d of %v", name, at, sizes)
			}
			if s.to > logBlockBytes && !long.Slow.Wide() { // pebble takes long over a large invalid chunk
				continue
			}
			for _, at := range []int{s.from, s.from + 2, pageBytes + 100, s.to - 1} {
				holds(t, s.torn(t, torn(at)), syncedWrites, fmt.Sprintf("%s, at %d of %v", name, at, sizes))
			}
		}
	}
}
