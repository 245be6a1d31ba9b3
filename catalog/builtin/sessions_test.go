package builtin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/store"
)

// Each session that a node serves is open to strangers, and only peers of v0.1.0 need these.
func TestCatalogueServesNoSessionOfTheFirstRelease(t *testing.T) {
	genesis := nodetest.Genesis(time.Unix(1e9, 0).UTC(), 1)
	for _, entry := range builtin.Catalog() {
		engine, err := entry.Engine(catalog.EngineConfig{Genesis: genesis, Key: nodetest.Key(0), Store: store.NewMemory()})
		require.NoError(t, err, entry.Name)
		require.Contains(t, engine.Protocols(), "/synod/txsubmission/2", entry.Name)
		for _, retired := range []string{"facts/1", "decisions/2", "raft/2", "blocks/2", "raftrelay/1", "txsubmission/1"} {
			require.NotContains(t, engine.Protocols(), "/synod/"+retired, entry.Name)
		}
	}
}
