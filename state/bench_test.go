package state_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/state"
	"github.com/synodkit/synod/store"
)

// BenchmarkManyVersions commits and then prunes versions. The cost of one should not grow with their number.
func BenchmarkManyVersions(b *testing.B) {
	for _, versions := range []int{3_000, 30_000} {
		b.Run(fmt.Sprint(versions), func(b *testing.B) {
			for b.Loop() {
				db, err := state.Open(b.Context(), store.NewMemory(), state.Config{})
				require.NoError(b, err)
				tree := db.Empty()
				for i := range versions {
					tree, err = tree.Update(state.Entry{Key: []byte("key"), Value: fmt.Append(nil, i)})
					require.NoError(b, err)
					require.NoError(b, db.Commit(b.Context(), tree, chain.Tip{BlockNo: chain.BlockNo(i + 1)}))
				}
				unpin := tree.Pin()
				require.NoError(b, db.Prune(b.Context(), chain.BlockNo(versions)))
				unpin()
				require.Len(b, db.Versions(), 1)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*versions), "ns/version")
		})
	}
}
