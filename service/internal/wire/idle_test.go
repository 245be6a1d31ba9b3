package wire

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
)

// counting is a network that counts the streams that it has opened.
type counting struct {
	p2p.Network
	opened int
}

func (n *counting) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	n.opened++
	return n.Network.Open(ctx, peer, protocol)
}

func TestPoolKeepsTheStreamsOfABurstOnlyWhileItUsesThem(t *testing.T) {
	withBench(t, func(b *bench) {
		net := simnet.New(simnet.Config{Latency: time.Millisecond})
		join := func(id p2p.PeerID) *simnet.Node {
			node, err := net.Join(b.ctx, id, simnet.NodeConfig{})
			b.NoError(err)
			return node
		}
		servers, served := []p2p.PeerID{"first", "second"}, map[p2p.PeerID]int{}
		for _, id := range servers {
			node := join(id)
			b.scope.Go("accept", func(ctx context.Context) error {
				return mesh.Accept(ctx, node, func(in p2p.Incoming) {
					b.scope.Go("serve", func(ctx context.Context) error {
						served[id]++
						b.Serve(ctx, in)
						served[id]--
						return nil
					})
				})
			})
		}
		network := &counting{Network: join("member1")}
		pool := NewPool(network, "group", [32]byte{})
		defer pool.Close(b.ctx)
		b.scope.Go("idle streams", pool.Run)
		burst := func(calls int) {
			b.NoError(registry.Run(b.ctx, func(_ context.Context, s *registry.Scope) error {
				for i := range calls * len(servers) {
					to := servers[i%len(servers)]
					s.Go("call", func(ctx context.Context) error {
						_, err := pool.Call(ctx, to, string(to), Request{Op: Status})
						return err
					})
				}
				return nil
			}))
		}
		for range 2 {
			before := network.opened
			for range 10 {
				burst(4)
				b.NoError(env.Sleep(b.ctx, 900*time.Millisecond))
			}
			b.LessOrEqual(network.opened-before, 8, "streams that are used each second stay")
			b.NoError(env.Sleep(b.ctx, 1200*time.Millisecond))
			b.Equal(map[p2p.PeerID]int{"first": 2, "second": 2}, served)
			b.False(pool.crowded.Load(b.ctx), "an idle pool sets no timer")
		}
		before := network.opened
		burst(2)
		b.Equal(before, network.opened)
	})
}
