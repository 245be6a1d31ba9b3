package nodetest_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/sim/simnet"
)

// bulky is a counter whose bodies are as large as bodies can be.
type bulky struct {
	counter
	body []byte
}

func (l bulky) Body(int, chain.Slot, []byte) []byte      { return l.body }
func (bulky) Transactions(chain.Block) ([][]byte, error) { return nil, nil }

// Each side of a partition makes over 24 MiB of blocks, so the winning fork passes through the loser's store.
func TestForkThatExceedsTheMemoryWins(t *testing.T) {
	const depth = 27
	for _, name := range []string{"leaderschedule", "praos"} {
		t.Run(name, func(t *testing.T) {
			setup := nodetest.Setup{Validators: 3, Engine: longestChainEngines()[name], Net: simnet.Config{Latency: time.Millisecond}}
			open := nodetest.Fixed(node.Config[int, byte]{Ledger: bulky{body: make([]byte, chain.BodyBytesMax)}, K: 40, RetryMax: time.Second})
			require.NoError(t, nodetest.Simulate(1, setup, open, func(c *nodetest.Cluster[int, byte]) {
				var widest chainsel.Switch
				c.BeforeStart = func(i int, cfg *node.Config[int, byte]) {
					cfg.Trace.Chain = func(_ context.Context, e chainsel.Event) {
						require.NotEqual(c, chainsel.Full, e.Verdict, "node %d: %v", i, e)
						if e.Move.Depth > widest.Depth {
							widest = e.Move
						}
					}
				}
				c.Sleep(time.Second / 2)
				c.Start(0, 1, 2)
				c.Sleep(4 * time.Second)
				c.Part(2)
				for fork := c.Height(2); c.Height(2) < fork+depth; {
					c.Sleep(time.Second)
				}
				c.Heal()
				c.Agree(c.Height(0), 0, 1, 2)
				require.GreaterOrEqual(c, min(widest.Depth, widest.Added), depth)
				c.Unblamed(0, 1, 2)
			}))
		})
	}
}
