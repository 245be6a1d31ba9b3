package abci

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/store"
)

func TestAllNodesGoBackToACopyInANewEra(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 2)
	dir := t.TempDir()
	start := func(i int, from store.Store) *testNode {
		c.base.GenerationFile = filepath.Join(dir, fmt.Sprint(i))
		return c.startOn(i, serveApp(t, &journal{}), copyOf(t, from))
	}
	first, second := start(0, store.NewMemory()), start(1, store.NewMemory())
	first.reach(2)
	backup := copyOf(t, first.config.Store)
	goal := first.view.Load(t.Context()).Height + 4
	for era := uint64(1); era <= 2; era++ {
		first.reach(goal)
		first.stop()
		second.stop()
		lost := slices.Collect(maps.Values(first.voting.votes.Load(t.Context())))
		if era > 1 {
			refused := start(0, backup)
			require.ErrorIs(t, refused.failure(), host.ErrEra)
			refused.stop()
		}
		c.base.Era = era
		first = start(0, backup)
		first.reach(1)
		answers, err := first.voting.receiveVotes(t.Context(), "stranger", lost)
		require.NoError(t, err)
		require.Equal(t, []byte{voteEarly, voteEarly}, answers)
		second = start(1, backup)
	}
	first.reach(goal)
	era, err := host.StoredEra(second.config.Store)
	require.NoError(t, err)
	require.EqualValues(t, 2, era)
}
