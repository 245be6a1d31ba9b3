//go:build wide

package growth

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/state"
	"github.com/synodkit/synod/store"
)

const pageReads = "pages read for 20 recent keys after an export, plus one"

// getCounter counts the calls of Get.
type getCounter struct {
	store.Store
	count int
}

func (g *getCounter) Get(key []byte) ([]byte, error) {
	g.count++
	return g.Store.Get(key)
}

func rereadAfterExport(t *testing.T, size int) costs {
	st := &getCounter{Store: store.NewMemory()}
	cfg := state.Config{CacheBytes: 1 << 20}
	db, err := state.Open(t.Context(), st, cfg)
	require.NoError(t, err)
	var entries []state.Entry
	for i := range size {
		entries = append(entries, state.Entry{Key: fmt.Append(nil, i), Value: []byte{1}})
	}
	tree, err := db.Empty().Update(entries...)
	require.NoError(t, err)
	require.NoError(t, db.Commit(t.Context(), tree, chain.Tip{BlockNo: 1}))
	read := func() {
		for _, e := range entries[:20] {
			_, err := tree.Get(e.Key)
			require.NoError(t, err)
		}
	}
	read()
	for _, err := range tree.Export() {
		require.NoError(t, err)
	}
	st.count = 0
	read()
	return costs{pageReads: st.count + 1}
}
