package state_test

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/state"
	"github.com/synodkit/synod/store"
)

// BenchmarkCommitSmallValues updates, commits and prunes blocks of 1,000 changes in a state of 100,000 keys.
// The store is in memory, so that a disk hides no cost of this package.
func BenchmarkCommitSmallValues(b *testing.B) {
	const keys, block = 100_000, 1000
	db, err := state.Open(b.Context(), store.NewMemory(), state.Config{Keep: 1})
	require.NoError(b, err)
	tree, at, r := db.Empty(), chain.Tip{}, rand.New(rand.NewPCG(1, 0))
	commit := func(first, count int) {
		changes := make([]state.Entry, count)
		for i := range changes {
			changes[i].Key = binary.BigEndian.AppendUint64(nil, uint64(first+i))
			changes[i].Value = binary.BigEndian.AppendUint64(nil, r.Uint64())
		}
		tree, err = tree.Update(changes...)
		require.NoError(b, err)
		at.BlockNo++
		require.NoError(b, db.Commit(b.Context(), tree, at))
	}
	commit(0, keys)
	for b.Loop() {
		commit(r.IntN(keys-block), block)
	}
	b.ReportMetric(float64(b.N*block)/b.Elapsed().Seconds(), "changes/s")
}
