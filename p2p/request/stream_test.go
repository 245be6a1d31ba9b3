package request_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/middleware"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sync/gate"
)

func TestCallsWaitForAStreamThatWasRefused(t *testing.T) {
	runErrands(t, distant, errandKind(0, time.Minute), func(ctx context.Context, n *errands) {
		refusals := 3
		n.start(ctx, "server", nil, func(s *mesh.Session) {
			serve := s.Serve
			s.Serve = func(ctx context.Context, c p2p.Conn) error {
				if refusals == 0 {
					return serve(ctx, c)
				}
				refusals--
				c.Stream.Reset(p2p.CodeLimit)
				return nil
			}
		})
		client := n.start(ctx, "client", []string{"server"})
		require.NoError(t, together(ctx, client, "server", 10, errand{}))
		require.Zero(t, refusals)
		require.Equal(t, 10, n.finished)
	})
}

func TestStreamThatNobodyServesIsReplaced(t *testing.T) {
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		server, err := n.Join(ctx, "server", simnet.NodeConfig{})
		require.NoError(t, err)
		streams := 0
		n.meanwhile(func(ctx context.Context) { _ = mesh.Accept(ctx, server, func(p2p.Incoming) { streams++ }) })
		_, err = timed(ctx, n.start(ctx, "client", []string{"server"}), errand{})
		require.ErrorIs(t, err, request.ErrNotSent)
		require.NoError(t, env.Sleep(ctx, 10*time.Second))
		require.Equal(t, 2, streams)
		n.requireNoViolation()
	})
}

// The peer serves the protocol of Kind, as the endpoints of v0.8.0 did.
func TestEveryCallToAPeerWithoutTheProtocolSaysSo(t *testing.T) {
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		server, err := n.Join(ctx, "server", simnet.NodeConfig{})
		require.NoError(t, err)
		n.serve(server, nil, mesh.Session{Protocol: n.kind.Protocol(), Serve: func(context.Context, p2p.Conn) error {
			t.Error("an endpoint has opened the protocol of its Kind")
			return nil
		}})
		client := n.start(ctx, "client", []string{"server"})
		require.NoError(t, env.Sleep(ctx, time.Hour))
		require.Empty(t, n.failed, "without a call, no further stream is opened")
		for i := range 20 {
			took, err := timed(ctx, client, errand{})
			require.ErrorIs(t, err, p2p.ErrProtocol)
			require.ErrorIs(t, err, request.ErrNotSent)
			require.True(t, i > 0 || took < 2*trip, "the first call takes %v", took)
		}
	})
}

func TestCallReachesAPeerThatHasBegunToServe(t *testing.T) {
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		server, err := n.Join(ctx, "server", simnet.NodeConfig{Protocols: []string{}})
		require.NoError(t, err)
		client := n.start(ctx, "client", []string{"server"})
		require.NoError(t, env.Sleep(ctx, time.Minute))
		e, err := request.NewEndpoint(ctx, n.scope, server, n.kind, n.reply)
		require.NoError(t, err)
		n.serve(server, nil, e.Session())
		_, err = timed(ctx, client, errand{})
		require.NoError(t, err)
	})
}

func TestEndpointWithoutAReplyOnlyAsks(t *testing.T) {
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		server := n.start(ctx, "server", nil)
		network, err := n.Join(ctx, "client", simnet.NodeConfig{})
		require.NoError(t, err)
		client, err := request.NewEndpoint(ctx, n.scope, network, n.kind, nil)
		require.NoError(t, err)
		n.serve(network, []string{"server"}, client.Session())
		_, err = timed(ctx, client, errand{})
		require.NoError(t, err)
		for _, e := range []*errandEndpoint{server, client} {
			_, err = e.Call(ctx, "client", errand{})
			require.ErrorIs(t, err, p2p.ErrProtocol)
			require.ErrorIs(t, err, request.ErrNotSent)
		}
	})
}

func TestEndOfMeshFailsItsCalls(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		network, _ := c.Join(ctx, "d", simnet.NodeConfig{})
		e, _ := request.NewEndpoint(ctx, c.scope, network, orders, func(_ context.Context, from p2p.PeerID, q order) (order, error) {
			return order{N: q.N, At: "d", Text: string(from)}, nil
		})
		for range 3 { // the connection outlasts each mesh.Run
			server := registry.Fork(c.scope, "d", func(ctx context.Context) (any, error) {
				return nil, mesh.Run(ctx, mesh.Config{Network: network, Dial: []string{"a"}, Sessions: []mesh.Session{e.Session()}})
			})
			_, err := c.call(ctx, "d", order{})
			require.NoError(t, err)
			c.afterTrip(func(context.Context) { server.Cancel(nil) })
			_, err = e.Call(ctx, "a", order{Sleep: 2 * trip})
			require.ErrorIs(t, err, p2p.ErrGone)
			require.NotErrorIs(t, err, context.Canceled)
			_ = env.Sleep(ctx, trip)
		}
	})
}

type countingStream struct {
	p2p.Stream
	bytes, writes *int
}

func (s countingStream) Write(b []byte) (int, error) {
	*s.bytes += len(b)
	*s.writes++
	return s.Stream.Write(b)
}

func TestWrappedStreamCarriesAllCallsInFewWrites(t *testing.T) {
	runErrands(t, slowLink, errandKind(1000, time.Minute), func(ctx context.Context, n *errands) {
		bytes, writes := 0, 0
		client := n.pair(ctx, func(s *mesh.Session) {
			start := s.Start
			s.Start = func(ctx context.Context, c p2p.Conn) error {
				c.Stream = countingStream{c.Stream, &bytes, &writes}
				return start(ctx, c)
			}
		})
		require.NoError(t, together(ctx, client, "server", 200, errand{Padding: make([]byte, 1000)}))
		require.Greater(t, bytes, 200*1000)
		require.Less(t, writes, 30, "frames that wait are written together")
	})
}

func TestTapSeesWholeMessagesOneAtATime(t *testing.T) {
	runErrands(t, distant, errandKind(linkBytes, time.Minute), func(ctx context.Context, n *errands) {
		seen := map[string]int{}
		traced := func(next middleware.Handler) middleware.Handler {
			busy := false
			return middleware.Wrap(next, middleware.Trace(func(ctx context.Context, m middleware.Message) {
				require.False(t, busy)
				busy = true
				_ = env.Sleep(ctx, trip/2)
				busy = false
				seen[fmt.Sprint(m.Kind(), " ", m.Name, " ", m.Peer, " ", m.Sent, " ", m.Bytes/1000)]++
			}))
		}
		client := n.pair(ctx, func(s *mesh.Session) { s.Start, s.Serve = traced(s.Start), traced(s.Serve) })
		require.NoError(t, together(ctx, client, "server", 8, errand{Bytes: 50_000, Padding: make([]byte, 40_000)}))
		require.Equal(t, map[string]int{
			"errand/Idle Question server true 40": 8, "errand/Idle Question client false 40": 8,
			"errand/Asked Answer client true 50": 8, "errand/Asked Answer server false 50": 8,
		}, seen)
	})
}

func TestPeerIsNotBlamedWhileOurLimiterHoldsItsAnswer(t *testing.T) {
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		limiter := gate.NewLimiter(5*within, 1)
		limit := middleware.Limit(func(p2p.PeerID) *gate.Limiter { return limiter })
		client := n.pair(ctx, func(s *mesh.Session) { s.Start = middleware.Wrap(s.Start, limit) })
		require.Error(t, together(ctx, client, "server", 3, errand{}))
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.Empty(t, n.failed)
	})
}

func TestErrorOfATapEndsTheStream(t *testing.T) {
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		refused := errors.New("the tap refuses")
		client := n.pair(ctx, func(s *mesh.Session) {
			start := s.Start
			s.Start = func(ctx context.Context, c p2p.Conn) error {
				return start(ctx, c.Tapped(func(*p2p.Session, table.Step) error { return refused }))
			}
		})
		_, err := timed(ctx, client, errand{})
		require.ErrorIs(t, err, refused)
	})
}

// The limiter holds the tap while a question waits for its token, and the answers need that tap too.
func TestLimiterOfAServerLetsItsAnswersPassTogether(t *testing.T) {
	const burst = 20
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		limiter := gate.NewLimiter(within/10, burst)
		limit := middleware.Limit(func(p2p.PeerID) *gate.Limiter { return limiter })
		client := n.pair(ctx, func(s *mesh.Session) { s.Serve = middleware.Wrap(s.Serve, limit) })
		answers := 0
		for range 3 * burst {
			n.meanwhile(func(ctx context.Context) {
				if _, err := timed(ctx, client, errand{Delay: trip / 10}); err == nil {
					answers++
				}
			})
		}
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.Empty(t, n.failed)
		require.GreaterOrEqual(t, answers, burst)
	})
}

func TestPeerIsNotBlamedWhileOurTapHoldsItsQuestion(t *testing.T) {
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		slow := middleware.Trace(func(ctx context.Context, m middleware.Message) {
			if m.Sent {
				_ = env.Sleep(ctx, 2*within)
			}
		})
		client := n.pair(ctx, func(s *mesh.Session) { s.Start = middleware.Wrap(s.Start, slow) })
		_, err := timed(ctx, client, errand{Delay: within / 2})
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.Empty(t, n.failed)
		require.Equal(t, 1, n.finished)
	})
}
