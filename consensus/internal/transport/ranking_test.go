package transport

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

type retainingNetwork struct {
	Network
	needed, useful []p2p.PeerID
}

func (n *retainingNetwork) Transport() p2p.Network { return n }

func (n *retainingNetwork) RetainFor(_ string, needed, useful []p2p.PeerID) {
	n.needed = needed
	n.useful = useful
}

// Nodes 0 and 1 are members, and each node dials those before it.
func TestRouterRanksItsPeers(t *testing.T) {
	retain := func(_ int, f *fake) {
		f.router.config.Network = &retainingNetwork{Network: f.network}
	}
	simulate(t, plan{nodes: 4, members: 2, tamper: retain}, func(w *world) {
		expect := func(at int, essential ...int) {
			w.Helper()
			router := w.nodes[at].router
			network := router.config.Network.(*retainingNetwork)
			for i := range w.nodes {
				want := slices.Contains(essential, i)
				w.check(router.conn(peerOf(i), nil).IsEssential(w.ctx) == want, "node %d: want essential(%d) = %v", at, i, want)
				w.check(slices.Contains(network.needed, peerOf(i)) == want, "node %d needs %v", at, network.needed)
				w.check(slices.Contains(network.useful, peerOf(i)) == (!want && i != at), "node %d prefers %v", at, network.useful)
			}
		}
		expect(0, 1)
		expect(3, 0, 1, 2)
		w.do(func(tx *stm.Tx) { w.nodes[0].members.Set(tx, membersOf(0, 3)) })
		w.sleep(time.Millisecond)
		expect(0, 3)
	})
}

func TestUngreetedStreamsAreBoundedInAll(t *testing.T) {
	router := NewRouter(RouterConfig{})
	router.ranking.Store(t.Context(), ranking{essential: []p2p.PeerID{"member"}})
	streams := func(peer p2p.PeerID) (count int) {
		for router.countUngreeted(t.Context(), peer, 1) {
			count++
		}
		return count
	}
	for i := range publicUngreetedMax / ungreetedMax {
		require.Equal(t, ungreetedMax, streams(peerOf(i)))
	}
	require.EqualValues(t, kinds, streams("newcomer"))
	require.Equal(t, ungreetedMax, streams("member"))
}
