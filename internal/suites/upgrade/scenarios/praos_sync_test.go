//go:build wide

package scenarios

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/praosengine"
)

func TestPraosNodeThatDialsADeadAddressFollowsAnInboundPeer(t *testing.T) {
	simulate(t, func(w *world) {
		nodes := w.newChain(1, 2)
		for _, n := range nodes {
			n.engine = func(c nodeConfig, key sign.PrivateKey) (*node.Engine, error) {
				return praosengine.New(praosengine.Config{Genesis: c.Genesis, Key: key, Store: c.Store})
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
