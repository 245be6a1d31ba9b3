package attach_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// asking returns so many sessions that each ask every peer again and again.
func asking[Q any](q Q, sessions int, answers *int) attachFunc {
	var all []mesh.Session
	for i := range sessions {
		k := kind[Q](fmt.Sprint("ask", i))
		start := func(ctx context.Context, c p2p.Conn) error {
			asker := k.Start(ctx, c)
			defer asker.Close()
			for {
				if _, err := asker.Ask(q); err != nil {
					return err
				}
				*answers++
				if err := env.Sleep(ctx, time.Second); err != nil {
					return err
				}
			}
		}
		serve := func(ctx context.Context, c p2p.Conn) error {
			return k.Serve(ctx, c, func(ctx context.Context, q Q) (string, error) { return reply(ctx, c.Peer, fmt.Sprint(q)) })
		}
		all = append(all, mesh.Session{Protocol: k.Protocol(), Start: start, Serve: serve})
	}
	return returning(all...)
}

func TestMixedBuildsKeepTheirLinks(t *testing.T) {
	var same, changed int
	builds := []attachFunc{asking("a", 1, &same), asking("a", 1, &same), asking([]int{1}, 1, &changed), nil, asking([]int{1}, 1, &changed)}
	simulate(t, func(i int) attachFunc { return builds[i] }, func(c *cluster) {
		startAll(c)
		requireFullSpeed(c, 30)
		require.ErrorAs(c, c.At[0].Warned(node.Disagreed), new(*p2p.Violation))
		require.Len(c, c.At[0].Warnings(), 1, "once a minute")
		require.Empty(c, warning(c, 0))
		require.Greater(c, same, 55, "the sessions between equal builds go on")
		require.Greater(c, changed, 55)
	})
}

func TestAFailedReplyIsLogged(t *testing.T) {
	attach := func(ctx context.Context, s *registry.Scope, _ *coinNode, network p2p.Network) ([]mesh.Session, error) {
		e, err := request.NewEndpoint(ctx, s, network, kind[[]int]("echo"), func(context.Context, p2p.PeerID, []int) (string, error) { return "", nil })
		return []mesh.Session{e.Session()}, err
	}
	simulate(t, always(attach), func(c *cluster) {
		c.Start(0)
		withClient(c, func(e *endpoint) {
			_, err := e.Call(c.Ctx, "n0", "of another type")
			require.ErrorIs(c, err, request.ErrReplyFailed)
		})
		require.ErrorContains(c, c.At[0].Warned(node.EngineWarning), "cannot be decoded")
		require.Empty(c, warning(c, 0))
	})
}

func TestSessionsAreOpenedOnlyWithNodesThatHaveThem(t *testing.T) {
	starts := map[p2p.PeerID]int{}
	start := func(_ context.Context, c p2p.Conn) error {
		starts[c.Peer]++
		_, err := c.Stream.Read(make([]byte, 1))
		return err
	}
	builds := []attachFunc{returning(session(0, start, nil)), returning(session(0, nil, idle)), nil, nil, nil}
	simulate(t, func(i int) attachFunc { return builds[i] }, func(c *cluster) {
		startAll(c)
		withClient(c, func(*endpoint) { requireFullSpeed(c, 70) })
	})
	require.Equal(t, 1, starts["n1"])
	require.InDelta(t, 5, starts["n2"], 3, "a peer without the protocol is asked again, but rarely")
	require.NotContains(t, starts, p2p.PeerID("client0"))
}

func TestSlowRepliesCostNoPeerItsChain(t *testing.T) {
	answers := 0
	simulate(t, always(asking("slow", 16, &answers)), func(c *cluster) {
		startAll(c)
		requireFullSpeed(c, 70)
		c.Crash(3, fullNode)
		c.Start(3, fullNode)
		c.Reach(c.Height(0)+5, c.All()...)
		requireFullSpeed(c, 5)
		require.Positive(c, answers)
	})
}

func TestTwentyGreedyClientsStopNoNode(t *testing.T) {
	const upload = 1_000_000
	simulate(t, always(serveEcho), func(c *cluster) {
		c.BeforeStart = func(_ int, cfg *config) { cfg.Account.PublicUploadBytesPerSecond = upload }
		startAll(c)
		received := map[p2p.PeerID]int{}
		withClients(c, 20, func(s *registry.Scope, clients []*endpoint) {
			for _, e := range clients {
				for task := range 16 {
					peer, question := nodetest.ID(task%4), []string{"large", "slow"}[task/4%2]
					s.Go("ask", func(ctx context.Context) error {
						for env.Sleep(ctx, 10*time.Millisecond) == nil {
							answer, _ := e.Call(ctx, peer, question)
							received[peer] += len(answer)
						}
						return nil
					})
				}
			}
			requireFullSpeed(c, 15)
			for i := range 4 {
				require.Greater(c, received[nodetest.ID(i)], 8*upload)
				require.Less(c, received[nodetest.ID(i)], 17*upload, "the cap covers attached sessions")
				require.Empty(c, warning(c, i))
			}
			c.Crash(3)
			c.Start(3)
			c.Reach(c.Height(0)+3, 3)
			requireFullSpeed(c, 5)
		})
	})
}

// Node 0 tries to hold a hundred streams, and node 1 gives up each of its streams, whose Serve hangs. Either
// would use up the 32 streams with a peer.
func TestTheNodeKeepsHalfOfTheStreams(t *testing.T) {
	released := stm.NewVar(false)
	var hanging []mesh.Session
	for i := range 4 {
		hanging = append(hanging, session(i, nil, func(ctx context.Context, _ p2p.Conn) error { return hang(ctx, released) }))
	}
	held := 0
	var refusal error
	opener := func(ctx context.Context, s *registry.Scope, _ *coinNode, network p2p.Network) ([]mesh.Session, error) {
		if err := env.Sleep(ctx, time.Second); err != nil {
			return nil, err
		}
		for i := range 100 {
			stream, err := network.Open(ctx, "n2", hanging[i%4].Protocol.ID())
			switch {
			case err != nil:
				refusal = err
			case network.Self() == "n0":
				held++
			default:
				_ = env.Sleep(ctx, 30*time.Millisecond)
				stream.Reset(p2p.CodeShutdown)
			}
		}
		return nil, env.Sleep(ctx, time.Hour)
	}
	builds := []attachFunc{opener, opener, returning(hanging...), nil, nil}
	simulate(t, func(i int) attachFunc { return builds[i] }, func(c *cluster) {
		defer released.Store(c.Ctx, true)
		var networks [2]p2p.Network
		c.BeforeStart = func(i int, cfg *config) {
			if i < len(networks) {
				networks[i] = cfg.Network
			}
		}
		startAll(c)
		c.Sleep(5 * time.Second)
		require.Equal(c, 16, held)
		require.ErrorContains(c, refusal, "limit is 16")
		for _, network := range networks {
			stream, err := network.Open(c.Ctx, "n2", hanging[0].Protocol.ID())
			c.Must(err)
			c.Must(stream.SetReadDeadline(env.Now(c.Ctx).Add(time.Second)))
			_, err = stream.Read(make([]byte, 1))
			require.ErrorIs(c, err, os.ErrDeadlineExceeded, "the peer has room for a stream")
		}
	})
}

func TestTheNetworkLendsNoPowerOverTheNode(t *testing.T) {
	checked := 0
	attach := func(ctx context.Context, _ *registry.Scope, _ *coinNode, network p2p.Network) ([]mesh.Session, error) {
		_, err := network.Open(ctx, "n1", keepalive.Protocol().ID())
		require.ErrorContains(t, err, "the node's own")
		require.ErrorContains(t, network.Handle([]string{keepalive.Protocol().ID()}), "the node's own")
		require.Same(t, network, network.Transport())
		side := func(ctx context.Context, c p2p.Conn) error {
			require.NotImplements(t, (*p2p.Prober)(nil), c.Stream)
			require.Implements(t, (*interface {
				Tap() func(*p2p.Session, table.Step) error
			})(nil), c.Stream)
			network.Disconnect(c.Peer, p2p.CodeViolation)
			c.Report(ctx, &p2p.Violation{Peer: c.Peer, Kind: p2p.Invalid, Err: errors.New("planted")})
			checked++
			return idle(ctx, c)
		}
		return []mesh.Session{session(0, side, side)}, nil
	}
	simulate(t, always(attach), func(c *cluster) {
		startAll(c)
		requireFullSpeed(c, 5)
		before := checked
		requireFullSpeed(c, 5)
		require.Positive(c, before)
		require.Equal(c, before, checked, "no connection was lost")
	})
}

func TestValidatorPeersBehindASentry(t *testing.T) {
	simulate(t, always(nil), func(c *cluster) {
		c.Topology(func(from, to int) bool { return from == 0 && to == fullNode || from > 0 && to > 0 })
		startAll(c)
		known := func(i int) map[sign.PublicKey]p2p.PeerID { return nodetest.Query(c, c.Node(i).ValidatorPeers) }
		peersOf := func(validators ...int) map[sign.PublicKey]p2p.PeerID {
			all := map[sign.PublicKey]p2p.PeerID{}
			for _, i := range validators {
				all[nodetest.Key(i).Public()] = nodetest.ID(i)
			}
			return all
		}
		require.Equal(c, peersOf(0), known(0))
		require.Equal(c, peersOf(1, 2, 3), known(1))
		require.Equal(c, peersOf(0, 1, 2, 3), known(fullNode))
		c.Stop(3)
		c.Sleep(time.Minute)
		require.Equal(c, peersOf(1, 2), known(1))
	})
}
