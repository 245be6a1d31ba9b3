//go:build wide

package scenarios

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/praosengine"
)

func TestPraosNodeThatDialsADeadAddressFollowsAnInboundPeer(t *testing.T) {
	simulate(t, func(w *world) {
		nodes := w.newChain(1, 2)
		for _, n := range nodes {
			n.prepare = func(c *nodeConfig) (err error) {
				c.Engine, err = praosengine.New(praosengine.Config{Genesis: c.Genesis, Key: c.Key, Store: c.Store})
				c.Key = sign.PrivateKey{}
				return err
			}
		}
		nodes[1].config.Dial = []string{"node0", "node2"}
		nodes[2].config.Dial = []string{"dead"}
		for _, n := range nodes {
			w.NoError(n.start())
		}
		w.sleep(130 * time.Second)
		w.Greater(int(nodes[0].height()), 2*nodes[0].config.K)
		w.InDelta(int(nodes[0].height()), int(nodes[2].height()), 1)
	})
}
