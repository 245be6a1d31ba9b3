package abci

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/harness/rot"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

// failStore runs a node on pebble until it has a height, fails its store by a read, and requires that it stops.
func (c *cluster) failStore(i int, height int64) {
	_ = registry.Run(c.Context(), func(_ context.Context, s *registry.Scope) error { // closing a failed store is an error
		db, err := pebble.Open(s, c.TempDir(), pebble.Config{})
		require.NoError(c, err)
		n := c.startOn(i, serveApp(c.TB, &journal{}), db)
		defer n.stop()
		n.reach(height)
		rot.Fail(c.TB, db)
		failure := n.failure()
		require.ErrorIs(c, failure, store.ErrFailed)
		require.ErrorContains(c, failure, "move that directory aside, empty the application, and start once with VoteFrom")
		return nil
	})
}

// A full node without peers writes nothing, so only a watch on its store can stop it.
func TestAnIdleNodeStopsWhenAReadFailsItsStore(t *testing.T) {
	t.Parallel()
	newCluster(t, tendermint.Protocol(), 1).failStore(1, 0)
}

func TestTheRemedyForACorruptStoreWorks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 4)
	var other *testNode
	for i := range 3 {
		other = c.start(i, &journal{})
	}
	c.base.GenerationFile = filepath.Join(t.TempDir(), "generation")
	c.failStore(3, 2)
	c.base.VoteFrom = 1 << 30
	c.start(3, &journal{}).reach(other.height() + 1)
}
