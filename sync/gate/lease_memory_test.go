package gate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

// Every Take and Release copies the lists, and every Held searches them, so they must stay short.
func TestLeasesKeepShortListsAndForgetWhatIsReleased(t *testing.T) {
	l := NewLeases[int]("leases")
	for _, n := range []int{listedMax + 1, 5 * listedMax} {
		require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
			var taken []*Lease[int]
			for key := range n {
				taken = append(taken, l.Take(tx, time.Hour, key, -1))
				require.LessOrEqual(t, len(l.all.Get(tx).listed), listedMax)
			}
			for i, lease := range taken {
				l.Release(tx, lease)
				all := l.all.Get(tx)
				require.LessOrEqual(t, len(all.released), listedMax)
				if all.indexed != nil {
					require.LessOrEqual(t, all.indexed.byKey.Len(), n-i+listedMax)
				}
			}
			require.Nil(t, l.all.Get(tx).indexed)
			require.Empty(t, l.all.Get(tx).released)
			return nil
		}))
	}
}
