package libp2p_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	golibp2p "github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/connmgr"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/stm"
)

func count(counter *atomic.Int32, matches func(node.PeerEvent) bool) node.Tracers {
	return node.Tracers{Peer: func(_ context.Context, e node.PeerEvent) {
		if matches(e) {
			counter.Add(1)
		}
	}}
}

func TestStrangersGetOneHandshakeAndNoPlace(t *testing.T) {
	run(t, 1, func(w world) {
		const strangers = 40
		var handshakes atomic.Int32
		n := w.start(w.host(), config{
			Targets: governor.Targets{Active: 1},
			Trace:   count(&handshakes, func(e node.PeerEvent) bool { return errors.Is(e.Err, p2p.ErrProtocol) }),
		})
		late := w.host()
		w.connect(late, n.host)
		for range strangers - 1 {
			w.connect(w.host(), n.host)
		}
		w.poll("handshakes", func() bool { return handshakes.Load() >= strangers })
		require.Empty(t, query(w, n.Known))

		w.during(func(w world) { // a stranger starts a node on the connection that it has
			w.converge(5, w.startLeader(late, leaderKey(0), config{}), n)
			require.EqualValues(t, strangers, handshakes.Load())
		})
		w.await("the stopped node's place", func(tx *stm.Tx) bool { return len(n.Known(tx)) == 0 })
		again := w.start(late, config{})
		w.await("the restarted node", func(tx *stm.Tx) bool { return n.follows(tx, again) })
	})
}

func TestDialledStrangerFreesItsPlace(t *testing.T) {
	run(t, 1, func(w world) {
		var unreached atomic.Int32
		n := w.start(w.host(), config{
			Targets: governor.Targets{Known: 20, Established: 1, Active: 1},
			Trace:   count(&unreached, func(e node.PeerEvent) bool { return e.Kind == node.Unreached && errors.Is(e.Err, p2p.ErrProtocol) }),
		})
		stranger, leader := w.host(), w.startLeader(w.host(), leaderKey(0), config{})
		require.NoError(t, n.Learn(w.ctx, fmt.Sprintf("%s/p2p/%s", stranger.Addrs()[0], stranger.ID())))
		w.poll("the failed dial", func() bool { return unreached.Load() > 0 })
		require.NoError(t, n.Learn(w.ctx, leader.net.Addrs()[0]))
		w.converge(2, leader, n)
		require.Len(t, stranger.Network().Conns(), 1)
	})
}

func TestNodesOfDifferentNetworksLeaveEachOtherAlone(t *testing.T) {
	run(t, 1, func(w world) {
		var mismatches atomic.Int32
		a := w.startLeader(w.host(), leaderKey(0), config{
			Trace: count(&mismatches, func(e node.PeerEvent) bool { return e.Kind == node.Mismatched }),
		})
		w.genesis.Network = "another"
		b := w.start(w.host(), config{})
		news := w.gossip(a.host, b.host)
		w.connect(a.host, b.host)
		w.poll("both handshakes", func() bool { return mismatches.Load() >= 2 })
		w.converge(5, a)
		news.delivers(w)
		require.EqualValues(t, 2, mismatches.Load())
	})
}

func TestTrimSparesTheNodesPeers(t *testing.T) {
	run(t, 1, func(w world) {
		manager, err := connmgr.NewConnManager(1, 100, connmgr.WithGracePeriod(0))
		require.NoError(t, err)
		root := w.startLeader(w.host(), leaderKey(0), config{})
		n := w.start(w.host(golibp2p.ConnectionManager(manager)), config{Dial: root.net.Addrs()})
		inbound, stranger := w.start(w.host(), config{Dial: n.net.Addrs()}), w.host()
		w.converge(2, root, n, inbound)
		w.poll("the tag", func() bool { return manager.GetTagInfo(inbound.host.ID()).Value > 0 })
		require.True(t, manager.IsProtected(root.host.ID(), ""))
		require.False(t, manager.IsProtected(inbound.host.ID(), ""))
		w.connect(n.host, stranger)
		manager.TagPeer(stranger.ID(), "program", 10)
		conns := n.host.Network().Conns()
		manager.TrimOpenConns(w.ctx)
		for _, c := range conns {
			require.Equal(t, c.RemotePeer() == stranger.ID(), c.IsClosed())
		}
	})
}

// A node learns from its root, which it names by CID, of a peer whose best address leads to another
// host and whose second is a long WebTransport address.
func TestSecondAndLongAddressesAreShared(t *testing.T) {
	if !netns.Enter(t) { // dialling over UDP binds a wildcard socket
		return
	}
	run(t, 1, func(w world) {
		root := w.startLeader(w.host(), leaderKey(0), config{Targets: governor.Targets{Known: 20}})
		dial := []string{fmt.Sprintf("%s/p2p/%s", root.host.Addrs()[0], peer.ToCid(root.host.ID()))}
		wrong := w.host().Addrs()
		far := w.start(w.hostAt("/ip4/127.0.0.1/udp/0/quic-v1/webtransport",
			golibp2p.AddrsFactory(func(own []ma.Multiaddr) []ma.Multiaddr { return append(own, wrong...) }),
		), config{Dial: dial, Targets: governor.Targets{Known: 20}})
		long := far.net.Addrs()[1]
		require.Greater(t, len(long), peersharing.AddrBytesMax)
		w.converge(2, root, far)

		seeker := w.start(w.host(), config{Dial: dial, Targets: governor.Targets{Known: 20, Established: 1}})
		w.await("the shared address", func(tx *stm.Tx) bool { return seeker.follows(tx, far) })
		require.Len(t, query(w, seeker.Known), 2)

		told := w.start(w.host(), config{Targets: governor.Targets{Known: 20, Established: 1}})
		require.NoError(t, told.Learn(w.ctx, long))
		w.await("the learned address", func(tx *stm.Tx) bool { return told.follows(tx, far) })
		w.noViolations(root, far, seeker, told)
	})
}
