package health_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/health"
)

func TestAStallNamesExactlyTheValidatorsThatAreDown(t *testing.T) {
	for _, protocol := range builtin.Catalog().Where(func(e catalog.Entry) bool { return e.Traits.Quorum != nil }) {
		if !long.Runs(protocol.Name, "tendermint", "raft") {
			continue
		}
		t.Run(protocol.Name, func(t *testing.T) {
			for moment := range long.N(1, 8) { // within and between rounds
				simulate(t, protocol.Name, 4, 0, func(n network) {
					names := map[consensus.ID]string{}
					for i, key := range n.Genesis.Keys {
						names[consensus.ID(key)] = fmt.Sprint("node", i)
					}
					n.BeforeStart = func(_ int, cfg *config) {
						cfg.K, cfg.ValidatorName = 256, func(id consensus.ID) string { return names[id] }
					}
					n.Start(n.All()...)
					n.Sleep(3*time.Second + time.Duration(moment)*1004*time.Millisecond)
					n.Crash(2, 3)
					n.await(health.NoQuorum, 0, 1)
					for i := range 2 {
						assert.Regexp(t, "no votes from node2, node3($|;)", nodetest.Query(n, n.Node(i).Explain), "node %d, moment %d", i, moment)
					}
				})
			}
		})
	}
}
