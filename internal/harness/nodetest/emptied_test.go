package nodetest_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
)

// Nothing on the machine shows that it has run before, as with a read-only folder and a new volume.
func TestEmptiedProducerIsRefused(t *testing.T) {
	for _, entry := range builtin.Catalog() {
		if !entry.Traits.Forks || !long.Runs(entry.Name, "leaderschedule", "gasper") {
			continue
		}
		t.Run(entry.Name, func(t *testing.T) {
			require.NoError(t, simulate(2, entry.Engine, func(c *cluster) {
				c.Tune = func(_ int, cfg *config, _ *catalog.EngineConfig) {
					cfg.ClaimStore = !entry.FinalityLags()
				}
				c.Start(0, 1)
				c.Agree(1, 0, 1)
				c.Crash(1)
				disk, memory := c.At[1].Disk, c.At[1].Memory
				c.Wipe(1)
				c.Start(1)
				require.ErrorIs(c, c.Ended(1), node.ErrStoreLost)

				c.Crash(1)
				c.At[1].Disk, c.At[1].Memory = disk, memory
				c.Start(1)
				c.Agree(c.Height(0)+1, 0, 1)
			}))
		})
	}
}
