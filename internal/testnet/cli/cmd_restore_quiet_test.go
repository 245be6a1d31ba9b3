package cli

import (
	"context"
	"io"
	"iter"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/stm"
)

// simulatedSource reports the status of a node in the simulator.
type simulatedSource struct {
	node     *core.Node
	protocol string
}

func (s simulatedSource) Status(ctx context.Context) (api.Status, error) {
	tip, err := stm.Query(ctx, s.node.Tip)
	return api.Status{Consensus: s.protocol, Height: uint64(tip.BlockNo), Slot: uint64(tip.Point.Slot)}, err
}

func (s simulatedSource) Watch(ctx context.Context) iter.Seq2[api.Status, error] {
	return func(yield func(api.Status, error) bool) {
		for env.Sleep(ctx, 100*time.Millisecond) == nil {
			if !yield(s.Status(ctx)) {
				return
			}
		}
	}
}

// Short slots give the shortest default of --timeout.
func TestRestoreOutlastsTheLongestEmptyInterval(t *testing.T) {
	a := cointest.App()
	for _, entry := range a.Protocols {
		byDefault := entry.Name == "tendermint" || entry.Name == "jolteon" || entry.Name == "raft"
		if entry.Traits.Forks || !byDefault && !long.On() {
			continue
		}
		t.Run(entry.Name, func(t *testing.T) {
			setup := nodetest.Setup{Validators: 4, Engine: entry.Engine}
			for entry.Tolerates(setup.Validators) == 0 {
				setup.Validators++
			}
			setup.Net.Latency = 5 * time.Millisecond
			require.NoError(t, nodetest.Simulate(1, setup, nodetest.OpenCoin, func(c *nodetest.Cluster[coin.State, coin.Transfer]) {
				var err error
				c.Genesis.Ledger, err = coin.EncodeAllocations(nodetest.Funds(1, 100))
				c.Must(err)
				c.Genesis.SlotLength = 100 * time.Millisecond
				c.Timeout = 15 * time.Minute // a member of a DAG follows 32 blocks before it signs
				c.Tune = func(_ int, _ *core.Config, engine *catalog.EngineConfig) { engine.Idle = 20 * time.Second }
				c.Start(c.All()...)
				c.Agree(1, c.All()...)
				c.Sleep(16 * time.Second) // so that the next block comes just too early to count
				c.Stop(3)

				o := &restoreOptions{skew: 5 * time.Second}
				o.program = &program{app: a, stderr: io.Discard}
				cfg := recovery.Config{Genesis: c.Genesis, Key: nodetest.Key(3), Protocol: entry.Protocol, Stopped: env.Now(c.Ctx), ClockSkew: o.skew}
				c.Must(o.awaitNewBlocks(c.Ctx, simulatedSource{c.Node(0), entry.Name}, cfg))
				c.Must(c.Rejoin(3, c.Checkpoint(0), cfg))
				c.Start(3)
				c.Await(3, "readiness", func(tx *stm.Tx, n *core.Node) bool { return n.Health().Ready(tx) == nil })
			}))
		})
	}
}
