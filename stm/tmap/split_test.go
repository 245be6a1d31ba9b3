package tmap

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

// The keys differ first in their third word. The first two have 15 and 16 digits below the roots.
func TestFullBucketSplitsIntoOneTableForEachSharedDigit(t *testing.T) {
	for keys, tables := range map[int]int{bucketMax: 0, bucketMax + 1: 15 + 16 + 1} {
		m := New[[24]byte, int]()
		require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
			for i := range keys {
				m.Set(tx, [24]byte{16: byte(i << 4)}, i)
			}
			require.Equal(t, tables, m.Tables(tx))
			return m.Check(tx)
		}))
	}
}
