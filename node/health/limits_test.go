package health_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/stm"
)

// reservingNetwork has the optional methods of a libp2p.Network.
type reservingNetwork struct {
	node.Network
	needed, useful []p2p.PeerID
	limit          error
}

func (n *reservingNetwork) Transport() p2p.Network { return n }

func (n *reservingNetwork) RetainFor(_ string, needed, useful []p2p.PeerID) {
	n.needed = needed
	n.useful = useful
}

func (*reservingNetwork) Reserves() bool               { return true }
func (n *reservingNetwork) LimitReached(*stm.Tx) error { return n.limit }

// Node 4 has configured node 5, and finds the validators and node 6 by itself.
func TestPlacesAreReservedForEssentialPeers(t *testing.T) {
	simulate(t, "tendermint", 4, 3, func(n network) {
		var host reservingNetwork
		n.At[4].Dial = []int{5}
		n.At[5].Dial = []int{0, 1, 2, 3, 6}
		n.BeforeStart = func(i int, cfg *config) {
			if i == 4 {
				host.Network = cfg.Network
				cfg.Network = &host
				cfg.Targets = governor.Targets{Known: 10, Established: 6}
			}
		}
		n.Start(n.All()...)
		n.Reach(1, 4)
		for _, i := range n.Except(4) {
			n.Must(n.Node(4).Learn(n.Ctx, string(nodetest.ID(i))))
		}
		n.Sleep(10 * time.Second)
		n.Stop(3)
		n.Sleep(2 * time.Second)
		for _, i := range n.Except(4) {
			require.Equal(n, i != 6, slices.Contains(host.needed, nodetest.ID(i)), "node %d", i)
		}
		require.Equal(n, []p2p.PeerID{nodetest.ID(6)}, host.useful)

		host.limit = errors.New("full")
		require.True(n, n.await(health.PeerLimit, 4).Warning)
		host.limit = nil
		n.await("", 4)
	})
}

// Each peer that follows the chain holds a follower.
func TestPublicPeersCannotTakeTheLastFollower(t *testing.T) {
	simulate(t, "tendermint", 4, 0, func(n network) {
		n.Start(n.All()...)
		n.Reach(1, 0)
		for range 1024 {
			_, err := n.Node(0).Chain().NewFollower(n.Ctx)
			n.Must(err)
		}
	})
}

// A validator can prove its key only once it is connected, and a full sentry must not drop it before.
func TestAPrivatePeerIsNeededBeforeItConnects(t *testing.T) {
	simulate(t, "tendermint", 1, 1, func(n network) {
		var host reservingNetwork
		n.BeforeStart = func(_ int, cfg *config) {
			host.Network = cfg.Network
			cfg.Network = &host
			cfg.PrivatePeers = []p2p.PeerID{"hidden"}
		}
		n.Start(1)
		n.Sleep(time.Second)
		require.Contains(n, host.needed, p2p.PeerID("hidden"))
	})
}
