package nodes

import (
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/stm"
)

// forging is a protocol whose replica signs something else in place of each prevote.
type forging struct {
	host.Family[*tendermint.Machine]
}

func (p forging) New(c host.Config) (*host.Replica, error) {
	sign := c.Sign
	c.Sign = func(content []byte) []byte {
		if content[0] == byte(tendermint.Prevote) {
			return sign(nil)
		}
		return sign(content)
	}
	return p.Family.New(c)
}

// What the host refuses reaches the node's record of violations, and the others go on.
func TestOnlyThePeerWithAForgedVoteIsBlamed(t *testing.T) {
	const forger = 3
	simulate(t, 4, tendermintEngine, func(c *cluster) {
		c.BeforeStart = func(i int, cfg *core.Config) {
			if i == forger {
				var err error
				cfg.Engine, err = hosted.New(forging{tendermint.Protocol()}, hosted.Config{Genesis: c.Genesis, Key: keyOf(i), Store: cfg.Store})
				c.NoError(err)
			}
		}
		c.Start(c.All()...)
		correct := c.Except(forger)
		for _, i := range correct {
			c.Await(i, "a violation", func(tx *stm.Tx, n *core.Node) bool { return len(n.Violations(tx)) > 0 })
		}
		c.converge(time.Minute, c.Height(0)+4, correct...)
		for _, i := range correct {
			for _, v := range nodetest.Query(c, c.Node(i).Violations) {
				c.Equal(nameOf(forger), v.Peer)
				c.ErrorContains(v, "signature")
			}
		}
	})
}
