package health_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
)

func TestAConfiguredPeerOverrulesPublicOnesAtOnce(t *testing.T) {
	const validator, asker, public = 0, 1, 2
	simulate(t, "tendermint", 1, 2, func(n network) {
		n.Topology(func(from, to int) bool { return to == from-1 })
		n.BeforeStart = func(i int, cfg *config) {
			if i != validator { // both stay at the genesis, and rarely make a survey
				cfg.Engine.Run = func(ctx context.Context, _ *node.Tree) error { return env.Sleep(ctx, time.Hour) }
				cfg.Engine.StallAfter = time.Hour
			}
		}
		n.Part(validator)
		n.Start(validator, asker, public)
		n.Sleep(5 * time.Second)
		require.Len(n, nodetest.Query(n, n.Node(asker).Peers), 1)
		n.Heal()
		n.Sleep(time.Minute)
		require.Contains(n, nodetest.Query(n, n.Node(asker).Explain), "most of its peers have block")
	})
}
