//go:build wide

package growth

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/kvledger"
)

const blockChecks = "calls of Charge for 100 included transactions"

// backlog measures the blocks that take the first half of the transactions of so many senders. Heavy
// transactions fill a block by their work before they do by their size, so the ledger omits some.
func backlog(protocol string, heavy bool) func(*testing.T, int) costs {
	return func(t *testing.T, senders int) (found costs) {
		var charges int
		app := application{
			Name: "growth", Budget: 200, ChargeBySender: true,
			Charge: func(*kvledger.Context) error {
				charges++
				return nil
			},
			Execute: func(c *kvledger.Context, _ transaction) error {
				for heavy { // until the budget ends
					c.Nonce(c.Sender)
				}
				return nil
			},
		}
		simulate(t, protocol, 1, app, func(c *cluster) {
			c.BeforeStart = func(_ int, cfg *config) { cfg.BodyBytesMax = 8 << 10 }
			c.Start(0)
			c.Reach(2, 0)
			pool := c.Node(0).Pool()
			for i := range senders {
				raw, err := app.Sign(kvledger.Envelope{Genesis: c.Genesis.Hash(), Key: nodetest.Key(100 + i)}, transaction{})
				c.Must(err)
				c.Must(pool.Offer(c.Ctx, raw))
			}
			charges = 0
			included := 0
			for included < senders/2 {
				c.Reach(c.Height(0)+1, 0)
				included = senders - nodetest.Query(c, pool.Lagging().Snapshot).Len // the exact one would add checks
				require.Less(c, int(c.Height(0)), 10+senders/40, "blocks stay full")
			}
			found = costs{blockChecks: 100 * charges / included}
		})
		return found
	}
}
