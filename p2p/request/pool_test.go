package request_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/middleware"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
)

func TestFailedReplyEndsNoOtherCall(t *testing.T) {
	runOn(t, simnet.Config{Jitter: trip / 2}, func(ctx context.Context, c *cluster) {
		slow := registry.Fork(c.scope, "slow", func(ctx context.Context) (time.Duration, error) {
			return c.call(ctx, "b", order{Sleep: 7 * trip})
		})
		_ = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			for range 50 {
				s.Go("fails", func(ctx context.Context) error {
					_ = env.Sleep(ctx, time.Millisecond)
					_, _ = c.call(ctx, "b", order{Fail: true})
					return nil
				})
			}
			return nil
		})
		_, err := slow.Wait(ctx)
		require.NoError(t, err)
	})
}

func TestCallDoesNotWaitForASessionThatCloses(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		require.NoError(t, errors.Join(c.crowd(ctx, "b", 2, 0)...))
		_ = env.Sleep(ctx, time.Second+trip/4)
		began := env.Now(ctx)
		require.NoError(t, errors.Join(c.crowd(ctx, "b", 2, 0)...))
		require.Equal(t, trip, env.Now(ctx).Sub(began))
	})
}

func TestSessionThatHasEndedGetsNoQuestion(t *testing.T) {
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

func TestSpareSessionsCloseUnderALightLoad(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		require.NoError(t, errors.Join(c.crowd(ctx, "b", 8, 0)...))
		for range 20 { // each session could get a call in every second
			c.takes(ctx, "b", trip)
		}
		for range 30 {
			_, err := c.a.network.Open(ctx, "b", "/other")
			require.NoError(t, err)
		}
	})
}

func TestPeerThatRefusesEveryStreamIsAskedRarely(t *testing.T) {
	runOn(t, simnet.Config{}, func(ctx context.Context, c *cluster) {
		network, _ := c.Join(ctx, "d", simnet.NodeConfig{})
		streams := 0
		c.scope.Go("d", func(ctx context.Context) error {
			return mesh.Accept(ctx, network, func(in p2p.Incoming) {
				streams++
				in.Stream.Reset(p2p.CodeShutdown)
			})
		})
		_, err := network.Connect(ctx, "a")
		require.NoError(t, err)
		require.NoError(t, env.Sleep(ctx, time.Hour))
		require.Equal(t, 1, streams, "without a call, no session is opened again")
		for _, err := range c.crowd(ctx, "d", 100, 0) {
			require.Error(t, err)
		}
		require.LessOrEqual(t, streams, 1+100+int(within/trip), "a stream ends a call, or is followed by a pause")
	})
}

func TestSessionsShareATapOneAtATime(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		network, _ := c.Join(ctx, "d", simnet.NodeConfig{})
		e, err := request.NewEndpoint(ctx, c.scope, network, orders, echo)
		require.NoError(t, err)
		busy, questions := false, 0
		session := e.Session()
		session.Start = middleware.Wrap(session.Start, middleware.Trace(func(ctx context.Context, m middleware.Message) {
			require.False(t, busy)
			busy = true
			_ = env.Sleep(ctx, time.Millisecond)
			busy = false
			if m.Name == "Question" {
				questions++
			}
		}))
		c.scope.Go("d", func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: network, Dial: []string{"a"}, Sessions: []mesh.Session{session}})
		})
		require.NoError(t, registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			for range 8 {
				s.Go("call", func(ctx context.Context) error {
					_, err := e.Call(ctx, "a", order{})
					return err
				})
			}
			return nil
		}))
		require.Equal(t, 8, questions)
	})
}

// The second crowd comes after the spare sessions have closed, and the third after all have failed.
func TestEightCallsAreUnderWayAtOnceAgainAndAgain(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		for travel, to := range abc[:2] {
			for round := range 3 {
				began := env.Now(ctx)
				require.NoError(t, errors.Join(c.crowd(ctx, to, 16, trip)...))
				require.Equal(t, 2*(trip+time.Duration(travel)*trip), env.Now(ctx).Sub(began), "to %s, round %d", to, round)
				_ = env.Sleep(ctx, 5*time.Second)
				if round == 1 {
					_, err := c.call(ctx, to, order{Fail: true})
					require.Error(t, err)
				}
			}
		}
	})
}

// scriptedPeer joins as "d", and passes each stream that a opens to handle.
func (c *cluster) scriptedPeer(ctx context.Context, handle func(p2p.Incoming)) {
	network, _ := c.Join(ctx, "d", simnet.NodeConfig{})
	c.scope.Go("d", func(ctx context.Context) error { return mesh.Accept(ctx, network, handle) })
	_, err := network.Connect(ctx, "a")
	require.NoError(c, err)
}

// serve answers on a stream as "d", and calls ended afterwards.
func (c *cluster) serve(in p2p.Incoming, ended func()) {
	c.scope.Go("serve", func(ctx context.Context) error {
		_ = orders.Serve(ctx, p2p.Conn{Stream: in.Stream}, func(ctx context.Context, q order) (order, error) {
			return order{N: q.N, At: "d", Text: "a"}, env.Sleep(ctx, q.Sleep)
		})
		ended()
		return nil
	})
}

func TestSpareSessionsStayForASecondAfterAllWereBusy(t *testing.T) {
	runOn(t, simnet.Config{}, func(ctx context.Context, c *cluster) {
		open := 0
		c.scriptedPeer(ctx, func(in p2p.Incoming) {
			open++
			c.serve(in, func() { open-- })
		})
		require.NoError(t, errors.Join(c.crowd(ctx, "d", 4, trip)...))
		_ = env.Sleep(ctx, time.Second-1)
		require.Equal(t, 4, open)
		_ = env.Sleep(ctx, 2)
		require.Equal(t, 1, open)
	})
}

func TestSessionThatFailsUnusedDelaysTheNextBy100Milliseconds(t *testing.T) {
	runOn(t, simnet.Config{}, func(ctx context.Context, c *cluster) {
		refused := false
		c.scriptedPeer(ctx, func(in p2p.Incoming) {
			if refused {
				c.serve(in, func() {})
				return
			}
			refused = true
			in.Stream.Reset(p2p.CodeShutdown)
		})
		_ = env.Sleep(ctx, 10*time.Millisecond)
		c.takes(ctx, "d", 90*time.Millisecond)
	})
}

// exhausted is a network that has no further stream.
type exhausted struct {
	p2p.Network
	asked []time.Time
}

func (n *exhausted) Open(ctx context.Context, _ p2p.PeerID, _ string) (p2p.Stream, error) {
	n.asked = append(n.asked, env.Now(ctx))
	return nil, errors.New("too many streams")
}

// Only mesh.Run gets a stream. A call of 250 ms holds it, while another waits.
func TestFailedOpenIsRepeatedEvery100MillisecondsWhileACallWaits(t *testing.T) {
	runOn(t, simnet.Config{}, func(ctx context.Context, c *cluster) {
		node, _ := c.Join(ctx, "d", simnet.NodeConfig{})
		network := &exhausted{Network: node}
		e, err := request.NewEndpoint(ctx, c.scope, network, orders, echo)
		require.NoError(t, err)
		c.scope.Go("d", func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: node, Dial: []string{"a"}, Sessions: []mesh.Session{e.Session()}})
		})
		c.scope.Go("slow", func(ctx context.Context) error {
			_, err := e.Call(ctx, "a", order{Sleep: 250 * time.Millisecond})
			return err
		})
		require.NoError(t, env.Sleep(ctx, time.Millisecond))
		began := env.Now(ctx)
		_, err = e.Call(ctx, "a", order{})
		require.NoError(t, errors.Join(err, env.Sleep(ctx, time.Second)))
		require.Equal(t, []time.Time{began, began.Add(100 * time.Millisecond), began.Add(200 * time.Millisecond)}, network.asked)
	})
}
