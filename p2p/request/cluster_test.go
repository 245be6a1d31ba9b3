package request_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// order tells a reply function what to do.
type order struct {
	N     int
	Sleep time.Duration
	At    p2p.PeerID // only this node sleeps or fails, if it is set
	Fail  bool
	Long  bool // the answer is over its limit
	Text  string
	Via   p2p.PeerID // the reply calls this node, and sets Fail in its answer if that fails
}

const (
	within = time.Second
	trip   = 100 * time.Millisecond
	places = 256 // for the open calls to one peer
)

var orders = request.Kind[order, order]{Name: "order", Version: 1, QuestionBytes: 128, AnswerBytes: 128, Within: within}
var abc = []p2p.PeerID{"a", "b", "c"}

type member struct {
	*request.Endpoint[order, order]
	network *simnet.Node
	stop    func()
}

// cluster has the nodes a, b and c, with libp2p's default limits.
type cluster struct {
	*testing.T
	*simnet.Net
	scope  *registry.Scope
	a      member
	nodes  map[p2p.PeerID]member
	ran    map[int]int // replies begun, by order.N
	failed []error     // what mesh has traced
}

func (c *cluster) start(ctx context.Context, id p2p.PeerID, config simnet.NodeConfig) {
	network, err := c.Join(ctx, id, config)
	require.NoError(c, err)
	ready := stm.NewVar(false)
	c.scope.Go(string(id), func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			e, err := request.NewEndpoint(ctx, s, network, orders, func(ctx context.Context, from p2p.PeerID, q order) (order, error) {
				c.ran[q.N]++
				if q.At != "" && q.At != id {
					return order{N: q.N, At: id}, nil
				}
				if q.Via != "" {
					_, err := c.nodes[id].Call(ctx, q.Via, order{})
					return order{Fail: err != nil}, nil
				}
				if q.Long {
					return order{Text: strings.Repeat("x", 200)}, nil
				}
				if q.Fail {
					return q, fmt.Errorf("a nested call: %w", request.ErrNotSent)
				}
				return order{N: q.N, At: id, Text: string(from)}, env.Sleep(ctx, q.Sleep)
			})
			if err != nil {
				return err
			}
			c.nodes[id] = member{e, network, s.Stop}
			ready.Store(ctx, true)
			return mesh.Run(ctx, mesh.Config{Network: network, Dial: []string{"a", "b", "c"}, Sessions: []mesh.Session{e.Session()},
				Tracer: func(_ context.Context, f mesh.Failed) { c.failed = append(c.failed, f.Err) }})
		})
	})
	require.NoError(c, stm.Await(ctx, ready.Get))
	c.a = c.nodes["a"]
}

func run(t *testing.T, f func(context.Context, *cluster)) {
	runOn(t, simnet.Config{Latency: trip / 2}, f)
}

func runOn(t *testing.T, links simnet.Config, f func(context.Context, *cluster)) {
	for seed := range uint64(3) {
		require.NoError(t, sim.Run(seed+1, func(ctx context.Context) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				defer s.Stop()
				c := &cluster{T: t, Net: simnet.New(links), scope: s, nodes: map[p2p.PeerID]member{}, ran: map[int]int{}}
				for _, id := range abc {
					c.start(ctx, id, simnet.NodeConfig{StreamsPeerMax: 32, AcceptMax: 32})
				}
				_ = env.Sleep(ctx, 3*time.Second)
				c.failed = nil
				f(ctx, c)
				return nil
			})
		}).Err)
	}
}

// call asks from a, and checks that an answer belongs to the question.
func (c *cluster) call(ctx context.Context, to p2p.PeerID, q order) (time.Duration, error) {
	began := env.Now(ctx)
	a, err := c.a.Call(ctx, to, q)
	if err == nil {
		require.Equal(c, order{N: q.N, At: to, Text: "a"}, a)
	}
	return env.Since(ctx, began), err
}

func (c *cluster) takes(ctx context.Context, to p2p.PeerID, want time.Duration) {
	took, err := c.call(ctx, to, order{N: -1})
	require.NoError(c, err)
	require.Equal(c, want, took)
}

func (c *cluster) crowd(ctx context.Context, to p2p.PeerID, n int, sleep time.Duration) []error {
	errs := make([]error, n)
	_ = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		for i := range n {
			s.Go("call", func(ctx context.Context) error {
				_, errs[i] = c.call(ctx, to, order{N: i, Sleep: sleep})
				return nil
			})
		}
		return nil
	})
	return errs
}

// first asks from a, and returns the first n peers that answer.
func (c *cluster) first(ctx context.Context, peers []p2p.PeerID, n int, q order) (heard []p2p.PeerID, err error) {
	err = c.a.Quorum(ctx, peers, q, func(from p2p.PeerID, a order) bool {
		require.Equal(c, from, a.At)
		heard = append(heard, from)
		return len(heard) == n
	}, nil)
	return heard, err
}

// afterTrip runs f on a task of its own, one round trip from now.
func (c *cluster) afterTrip(f func(context.Context)) {
	c.scope.Go("later", func(ctx context.Context) error {
		if err := env.Sleep(ctx, trip); err != nil {
			return err
		}
		f(ctx)
		return nil
	})
}

// cancelledByNotSent returns a context that ends after a round trip, as if another call had failed.
func (c *cluster) cancelledByNotSent(ctx context.Context) context.Context {
	ctx, cancel := env.WithCancelCause(ctx)
	c.afterTrip(func(context.Context) { cancel(request.ErrNotSent) })
	return ctx
}
