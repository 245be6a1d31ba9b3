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

// The keys come in descending order, and differ only in a word after the first. That word has digits on both sides of a table.
func TestKeysAreOrderedAndSplitByTheirLaterWords(t *testing.T) {
	const keys = 3 * bucketMax
	m := New[[24]byte, int]()
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		for i := keys - 1; i >= 0; i-- {
			m.Set(tx, [24]byte{17: byte(i)}, i)
		}
		next := 0
		for key, value := range m.All(tx) {
			got, _ := m.Get(tx, key)
			require.Equal(t, []int{next, next}, []int{value, got})
			next++
			if next == keys-1 {
				break
			}
		}
		require.Equal(t, keys-1, next)
		return m.Check(tx)
	}))
}

func TestBucketOfTwelveSplitsAndEveryVarHasTheLabel(t *testing.T) {
	m := NewBy[int, int](func(i int) uint64 { return uint64(i) << (wordBits - rootBits - tableBits) }).Label("m")
	var model stm.Model
	step := model.Run("", func(tx *stm.Tx) error {
		for i := range 13 {
			require.Zero(t, m.Tables(tx))
			m.Set(tx, i, i)
		}
		require.Equal(t, 1, m.Tables(tx))
		return nil
	})
	labels := map[string]bool{}
	for _, n := range step.Writes {
		labels[model.Name(n)] = true
	}
	require.Equal(t, map[string]bool{"m": true, "m.Len": true}, labels)
}

// The last key has a bucket of its own, beside the table of all others.
func TestTableStaysWhileATableBelowItHasEntries(t *testing.T) {
	m := NewBy[int, int](func(i int) uint64 { return uint64(i) << (wordBits - rootBits - 2*tableBits) })
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		const last = 1 << tableBits
		for i := range last + 1 {
			m.Set(tx, i, i)
		}
		m.Delete(tx, last)
		require.Equal(t, 2, m.Tables(tx))
		return m.Check(tx)
	}))
}

// More keys than a bucket holds have one hash, so no table can tell them apart.
func TestKeysOfOneHashKeepTheOrderOfTheirAddition(t *testing.T) {
	m := NewBy[int, int](func(int) uint64 { return 7 })
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		var keys, listed []int
		for i := range 2 * bucketMax {
			key := i ^ 5 // neither ascending nor descending
			m.Set(tx, key, i)
			keys = append(keys, key)
		}
		m.Set(tx, keys[0], -1) // a new value does not move its key
		for key := range m.All(tx) {
			listed = append(listed, key)
		}
		require.Equal(t, keys, listed)
		return nil
	}))
}
