package timeline

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/ruletap"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/sim/simnet"
)

func TestEveryRuleTableShowsWhatFiresAndWhatBlocks(t *testing.T) {
	for _, protocol := range builtin.Catalog().Where(func(e catalog.Entry) bool { return e.Traits.Quorum != nil }) {
		if !long.Runs(protocol.Name, "tendermint", "raft") {
			continue
		}
		t.Run(protocol.Name, func(t *testing.T) {
			setup := nodetest.Setup{Validators: 4, Engine: protocol.Engine, Net: simnet.Config{Latency: 5 * time.Millisecond}}
			require.NoError(t, nodetest.Simulate(1, setup, nodetest.OpenCoin, func(c *nodetest.Cluster[coin.State, coin.Transfer]) {
				r := startWatched(c)
				c.Sleep(6500 * time.Millisecond)
				steps := r.Read(c.Ctx, 2, 0).Steps
				for _, kind := range []string{api.StepRule, api.StepBlock} {
					require.True(c, slices.ContainsFunc(steps, func(s api.Step) bool { return s.Kind == kind }), "no %s in %v", kind, steps)
				}
				c.Crash(2, 3)
				c.Sleep(10 * time.Second)
				waits, err := r.Waits(c.Ctx)
				require.NoError(c, err)
				require.Greater(c, len(waits), 1)
				require.Regexp(c, `f\+1|quorum|majority|votes`, waits[0].Condition+" or "+waits[1].Condition, "the dashboard shows these two")
			}))
		})
	}
}

// startWatched starts all nodes, and returns a recorder that watches the first.
func startWatched(c *nodetest.Cluster[coin.State, coin.Transfer]) *Recorder {
	r := New(consensus.ID.String)
	funds, err := coin.EncodeAllocations(nodetest.Funds(1, 100))
	c.Must(err)
	c.Genesis.Ledger, c.BeforeStart = funds, func(i int, cfg *node.Config[coin.State, coin.Transfer]) {
		cfg.K = 256
		if i == 0 {
			run := cfg.Engine.Run
			cfg.Engine.Run = func(ctx context.Context, tree *node.Tree) error { return run(ruletap.With(ctx, r), tree) }
			cfg.Trace.Chain, cfg.Trace.Consensus = r.Chain, r.Consensus
		}
	}
	r.Read(c.Ctx, 0, 0)
	c.Start(c.All()...)
	return r
}
