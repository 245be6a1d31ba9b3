package hosted

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

func TestProofsAreDeletedInBoundedBatches(t *testing.T) {
	const base = sweepMax + 10
	st, b := store.NewMemory(), new(store.Batch)
	defer st.Close()
	apply := func() {
		_, err := st.Apply(t.Context(), b, store.Visible)
		require.NoError(t, err)
		b = new(store.Batch)
	}
	for n := range chain.BlockNo(base + 1) {
		b.Put(proofKey(n), []byte{1})
	}
	apply()
	var swept chain.BlockNo
	for _, want := range []chain.BlockNo{sweepMax, base} {
		var err error
		swept, err = deleteProofs(st, b, swept, base)
		require.NoError(t, err)
		require.Equal(t, want, swept)
		apply()
	}
	left := 0
	for e, err := range st.Scan(proofKey(0), proofKey(base+1)) {
		require.NoError(t, err)
		require.Equal(t, proofKey(base), e.Key)
		left++
	}
	require.Equal(t, 1, left)
}
