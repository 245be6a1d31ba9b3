package tail

import (
	"math"
	"runtime"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestAppendDoesNotCopyTheLog(t *testing.T) {
	const lines = 3000
	log := NewLog()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range lines {
		require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error { return log.Append(tx, strconv.Itoa(i)) }))
	}
	runtime.ReadMemStats(&after)
	require.Less(t, (after.TotalAlloc-before.TotalAlloc)/lines, uint64(8<<10), "bytes allocated per line")

	for first, want := range map[uint64][]string{31: {"31", "32"}, lines - 1: {"2999"}, lines: nil, math.MaxUint64: nil} {
		got, err := stm.Query(t.Context(), func(tx *stm.Tx) []string { return log.from(tx, first, 2) })
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
