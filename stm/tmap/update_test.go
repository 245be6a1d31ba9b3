package tmap_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/tmap"
)

func TestUpdateMayChangeOtherKeys(t *testing.T) {
	m := tmap.NewBy[int, int](func(int) uint64 { return 1 }) // all in one bucket
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		m.Set(tx, 3, 3)
		m.Update(tx, 1, func(int, bool) int { m.Set(tx, 2, 2); m.Delete(tx, 3); return 1 })
		require.Equal(t, map[int]int{1: 1, 2: 2}, maps.Collect(m.All(tx)))
		require.Equal(t, 2, m.Len(tx))
		return nil
	}))
}
