package nodes

import (
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/sim/simnet"
)

// Clients submit to a full node that is 100 ms away from the validators. A window of 64 IDs would
// forward at most 320 transactions per second.
func TestLinksFullNodeForwardsALoad(t *testing.T) {
	validators, seconds, rate := long.N(1, 4), long.N(3, 10), long.N(1200, 4000)
	standby := func(c hosted.Config) (*node.Engine, error) { c.Standby = true; return tendermintEngine(c) }
	for _, uplink := range []int{12_500_000, 1_250_000}[:long.N(1, 2)] {
		t.Run(fmt.Sprint(uplink*8/1e6, " Mbit"), func(t *testing.T) {
			simulate(t, validators+1, standby, func(c *cluster) {
				c.Net = simnet.New(simnet.Config{Latency: 50 * time.Millisecond, Jitter: 5 * time.Millisecond})
				for _, m := range c.At {
					m.Link.BytesPerSecond = uplink
				}
				c.Genesis.Keys = c.Genesis.Keys[:validators]
				c.fund(1, 1<<40)
				c.BeforeStart = func(_ int, cfg *core.Config) {
					cfg.Mempool, cfg.BodyBytesMax = mempool.Limits{CountMax: 1 << 16}, 900<<10
				}
				c.Start(c.All()...)
				c.converge(30*time.Second, 2, c.All()...)

				key, genesis, nonce := keyOf(0), c.Genesis.Hash(), uint64(0)
				for range 10 * seconds {
					raws := make([][]byte, rate/10)
					for i := range raws {
						raws[i] = coin.Sign(key, genesis, coin.Transfer{To: coin.Address{1}, Nonce: nonce, Amount: 1, Fee: 1}).Bytes()
						nonce++
					}
					for _, r := range c.Node(validators).Pool().SubmitBatch(c.Ctx, raws) {
						c.NoError(r.Err)
					}
					c.Sleep(100 * time.Millisecond)
				}
				perSecond := int(nodetest.Query(c, c.Node(0).Selection).State.Account(nodetest.Address(0)).Next) / seconds
				t.Logf("%d transactions per second on the chain", perSecond)
				c.Greater(perSecond, 500)
			})
		})
	}
}
