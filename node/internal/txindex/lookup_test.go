package txindex_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/node/internal/txindex"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// indexOf returns an index whose entries have so many bytes, and counts the blocks that it reads.
func indexOf(t *testing.T, entryBytes int, reads *int, ids ...chain.Hash) *txindex.Index {
	st := store.NewMemory()
	b := new(store.Batch)
	for _, id := range ids {
		b.Put(append([]byte("node/tx/i"), id[:20]...), make([]byte, entryBytes))
	}
	_, err := st.Apply(t.Context(), b, store.Visible)
	require.NoError(t, err)
	ix, err := txindex.Open(t.Context(), txindex.Config{
		Store:    st,
		Fragment: func(*stm.Tx) chain.Fragment { return chain.Fragment{} },
		BlockAt: func(context.Context, chain.BlockNo) (chain.Block, error) {
			*reads++
			return chain.Block{}, chainsel.ErrNotFound
		},
	})
	require.NoError(t, err)
	return ix
}

func TestDamagedEntryIsAnError(t *testing.T) {
	ix := indexOf(t, 15, new(int), chain.Hash{1})
	_, err := stm.Atomically(t.Context(), func(tx *stm.Tx) (chain.Tip, error) { return ix.Lookup(tx, chain.Hash{1}) })
	require.ErrorContains(t, err, "has 15 bytes, want 16")
}

func TestSearchByPrefixReadsNoMoreBlocksThanItsLimit(t *testing.T) {
	var reads int
	_, err := indexOf(t, 16, &reads, chain.Hash{1}, chain.Hash{2}, chain.Hash{3}).WithPrefix(t.Context(), "0", 2)
	require.NoError(t, err)
	require.Equal(t, 2, reads)
}
