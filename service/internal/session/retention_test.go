package session

import (
	"reflect"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

func keyed(id int, retention time.Duration) Batch {
	return Batch{
		Session: chain.Hash{byte(id), byte(id >> 8), byte(id >> 16)}, Keyed: true, Commands: [][]byte{nil},
		Retention: Retention{retention, KeysMax},
	}
}

// runs reports whether a table runs a batch's command.
func runs(t *Table, b Batch, result []byte) bool {
	b.Since = t.Clock
	_, _ = t.Apply(b, func(uint64, []byte) ([]byte, error) { return result, nil })
	return t.Clock > b.Since
}

func TestRetainedKeyOutlastsTraffic(t *testing.T) {
	const keys = expiriesMax + 10
	live, stored := NewTable(0, 0, nil), map[chain.Hash]*Record{}
	live.Changed = func(id chain.Hash, r *Record) { stored[id] = r }
	restart := func() *Table {
		var records []*Record
		for _, r := range stored {
			if r != nil {
				decoded, err := DecodeRecord(r.Encode())
				require.NoError(t, err)
				records = append(records, decoded)
			}
		}
		return NewTable(live.Clock, live.Evicted, records)
	}
	for id := range keys {
		runs(live, keyed(id, 100), make([]byte, 2*id))
	}
	for id := range SessionsMax {
		runs(live, keyed(keys+id, 0), nil)
	}
	recent := keyed(1<<20, 50)
	runs(live, recent, make([]byte, 2*SmallOutcomeBytes))

	restarted := restart()
	for _, table := range []*Table{live, restarted} {
		table.Expire(100)
		require.False(t, runs(table, keyed(0, 0), nil))
		require.False(t, runs(table, Batch{Sequence: 1, Commands: [][]byte{nil}}, nil), "no session replaces the key")
		require.False(t, runs(table, recent, nil), "a retention never shortens a key's life")
		require.True(t, runs(table, keyed(keys, 0), nil), "a key without one is forgotten")
		table.Expire(101)
		require.Equal(t, SessionsMax+10, len(table.Records()))
		require.True(t, runs(table, keyed(0, 0), nil))
	}
	require.True(t, reflect.DeepEqual(live.Records(), restarted.Records()))
	require.True(t, reflect.DeepEqual(live.Records(), restart().Records()))
}

func TestRetainedKeyTakesLessThanAKibibyte(t *testing.T) {
	const keys = 20_000
	heapBytes := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	table, before := NewTable(0, 0, nil), heapBytes()
	for id := range keys {
		runs(table, keyed(id, time.Hour), make([]byte, SmallOutcomeBytes-5))
	}
	require.Less(t, (heapBytes()-before)/keys, int64(1024))
	require.Zero(t, table.largeBytes, "these are the largest results that stay")
}
