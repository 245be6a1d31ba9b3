package libp2p_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	golibp2p "github.com/libp2p/go-libp2p"
	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// gossip is one gossipsub topic on several hosts.
type gossip struct {
	topics        []*pubsub.Topic
	subscriptions []*pubsub.Subscription
	round         int
}

func (w world) gossip(hosts ...host.Host) *gossip {
	g := new(gossip)
	for _, h := range hosts {
		// Flood publishing makes delivery between neighbours independent of when the mesh forms.
		router, err := pubsub.NewGossipSub(w.ctx, h, pubsub.WithFloodPublish(true))
		require.NoError(w, err)
		topic, err := router.Join("news")
		require.NoError(w, err)
		subscription, err := topic.Subscribe()
		require.NoError(w, err)
		g.topics, g.subscriptions = append(g.topics, topic), append(g.subscriptions, subscription)
	}
	return g
}

// delivers publishes one message on each host, and requires that every host receives all of them.
func (g *gossip) delivers(w world) {
	w.Helper()
	var sent []string
	for i, topic := range g.topics {
		if g.round == 0 {
			w.poll("subscribers", func() bool { return len(topic.ListPeers()) == len(g.topics)-1 })
		}
		sent = append(sent, fmt.Sprint(g.round, "/", i))
		require.NoError(w, topic.Publish(w.ctx, []byte(sent[i])))
	}
	for _, subscription := range g.subscriptions {
		var received []string
		for range sent {
			m, err := subscription.Next(w.ctx)
			require.NoError(w, err)
			received = append(received, string(m.Data))
		}
		require.ElementsMatch(w, sent, received)
	}
	g.round++
}

// relayedHost returns a host that listens only at a relay.
func (w world) relayedHost() host.Host {
	r := w.host()
	service, err := relay.New(r, relay.WithInfiniteLimits())
	require.NoError(w, err)
	w.Cleanup(func() { _ = service.Close() })
	circuit := ma.StringCast(fmt.Sprintf("%s/p2p/%s/p2p-circuit", r.Addrs()[0], r.ID()))
	h, err := golibp2p.New(golibp2p.NoListenAddrs, golibp2p.EnableRelay(),
		golibp2p.AddrsFactory(func([]ma.Multiaddr) []ma.Multiaddr { return []ma.Multiaddr{circuit} }))
	require.NoError(w, err)
	w.Cleanup(func() { _ = h.Close() })
	_, err = client.Reserve(w.ctx, h, *host.InfoFromHost(r))
	require.NoError(w, err)
	return h
}

func TestFourNodesConvergeBesideGossipsub(t *testing.T) {
	run(t, 4, func(w world) {
		hosts := []host.Host{w.relayedHost(), w.host(), w.hostAt("/ip4/127.0.0.1/tcp/0/ws"), w.host()}
		news := w.gossip(hosts...)
		var conns []network.Conn
		w.during(func(w world) {
			var nodes []replica
			var earlier []string
			for i, h := range hosts {
				nodes = append(nodes, w.startLeader(h, leaderKey(i), config{Dial: earlier}))
				earlier = append(earlier, nodes[i].net.Addrs()...)
			}
			for range 6 {
				news.delivers(w)
				w.converge(2, nodes...)
			}
			w.await("a block of every leader", func(tx *stm.Tx) bool {
				leaders := map[chain.Slot]bool{}
				for _, slot := range nodes[1].Selection(tx).State {
					leaders[slot%4] = true
				}
				return len(leaders) == 4
			})
			w.noViolations(nodes...)
			for _, h := range hosts[1:] {
				conns = append(conns, h.Network().Conns()...)
				hidden := h.Network().ConnsToPeer(hosts[0].ID())
				require.Len(t, hidden, 1)
				require.True(t, strings.HasSuffix(hidden[0].RemoteMultiaddr().String(), "/p2p-circuit"))
			}

			nodes[1].scores.Report(w.ctx, &p2p.Violation{Peer: nodes[0].net.Self(), Kind: p2p.Garbage, Err: errors.New("injected")})
			nodes[2].net.Disconnect(nodes[3].net.Self(), p2p.CodeShutdown)
			w.await("the ban", func(tx *stm.Tx) bool { return !nodes[1].follows(tx, nodes[0]) && !nodes[0].follows(tx, nodes[1]) })
			for range 3 {
				news.delivers(w)
				w.converge(2, nodes...)
			}
			w.await("the dropped peer's return", func(tx *stm.Tx) bool { return nodes[2].follows(tx, nodes[3]) })
		})
		news.delivers(w)
		for _, c := range conns {
			require.False(t, c.IsClosed(), "%v", c)
		}
	})
}
