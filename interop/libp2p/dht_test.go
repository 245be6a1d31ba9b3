package libp2p_test

import (
	"context"
	"testing"
	"time"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/discovery/routing"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/stm"
)

// dht starts a private DHT that knows only the given bootstrap peers.
func (w world) dht(h host.Host, bootstrap ...peer.AddrInfo) *dht.IpfsDHT {
	d, err := dht.New(h, dht.Mode(dht.ModeServer), dht.ProtocolPrefix("/synod-test"), dht.BootstrapPeers(bootstrap...))
	require.NoError(w, err)
	w.Cleanup(func() { _ = d.Close() })
	return d
}

// Nodes without any configured peer meet through a DHT in which most hosts run no node.
func TestNodesMeetThroughTheDHT(t *testing.T) {
	run(t, 3, func(w world) {
		first := w.dht(w.host())
		bootstrap := *host.InfoFromHost(first.Host())
		for range 6 {
			w.dht(w.host(), bootstrap)
		}
		hosts := []host.Host{w.host(), w.host(), w.host()}
		news, namespace := w.gossip(hosts...), "synod/"+w.genesis.Hash().String()
		var nodes []replica
		for i, h := range hosts {
			n := w.startLeader(h, leaderKey(i), config{Targets: governor.Targets{Known: 20, Established: 2, Active: 4}})
			discovery := routing.NewRoutingDiscovery(w.dht(h, bootstrap))
			w.scope.Go("discover", func(ctx context.Context) error {
				return n.net.Discover(ctx, libp2p.DiscoveryConfig{
					Discovery: discovery, Namespace: namespace, Found: n.Learn, Interval: 200 * time.Millisecond,
				})
			})
			nodes = append(nodes, n)
		}
		for _, n := range nodes {
			// The DHT's own connections bring no addresses: these must have come from Discover.
			w.await("both other nodes, and no stranger", func(tx *stm.Tx) bool {
				known := n.Known(tx)
				return len(known) == 2 && known[0].Addr != "" && known[1].Addr != "" &&
					len(n.Peers(tx)) == 2 && len(n.net.Connected(tx)) > 4
			})
		}
		w.converge(6, nodes...)
		news.delivers(w)
		w.noViolations(nodes...)
		w.poll("the DHT still answers", func() bool {
			found, err := routing.NewRoutingDiscovery(first).FindPeers(w.ctx, namespace)
			if err != nil {
				return false
			}
			distinct := map[peer.ID]bool{}
			for info := range found {
				distinct[info.ID] = true
			}
			return len(distinct) == len(nodes)
		})
	})
}
