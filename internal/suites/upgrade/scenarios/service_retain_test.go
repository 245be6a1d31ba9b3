//go:build wide

package scenarios

import (
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

// retainingNetwork remembers the last call of Retain, which replaces all earlier ones.
type retainingNetwork struct {
	*simnet.Node
	needed []p2p.PeerID
}

func (n *retainingNetwork) Transport() p2p.Network { return n }

func (n *retainingNetwork) Retain(needed, useful []p2p.PeerID) { n.RetainFor("", needed, useful) }

func (n *retainingNetwork) RetainFor(owner string, needed, _ []p2p.PeerID) {
	if owner == "" {
		n.needed = needed
	}
}

func TestServiceLeavesRetainToItsProgram(t *testing.T) {
	simulate(t, func(w *world) {
		inner, err := w.net.Join(w.ctx, "node", simnet.NodeConfig{})
		w.NoError(err)
		network := &retainingNetwork{Node: inner}
		network.Retain([]p2p.PeerID{"monitor"}, nil)
		_, err = service.NewNode(w.ctx, w.scope, service.NodeConfig{Network: network, Store: store.NewMemory()})
		w.NoError(err)
		w.NoError(env.Sleep(w.ctx, time.Second))
		w.Equal([]p2p.PeerID{"monitor"}, network.needed)
	})
}
