package request_test

import (
	"context"
	"errors"
	"os"
	"runtime"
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
)

func TestCallTakesOneRoundTrip(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		c.takes(ctx, "b", trip)
		c.takes(ctx, "a", 0)
		require.NoError(t, errors.Join(c.crowd(ctx, "b", 64, 0)...))
		_ = env.Sleep(ctx, time.Hour)
		c.takes(ctx, "b", trip)
		_ = env.Sleep(ctx, time.Hour)
		require.Empty(t, c.failed)
		for range 31 { // the calls leave all other streams to other protocols
			_, err := c.a.network.Open(ctx, "b", "/other")
			require.NoError(t, err)
		}
		_, err := c.a.network.Open(ctx, "b", "/other")
		require.Error(t, err, "the calls keep their stream")
		require.NoError(t, errors.Join(c.crowd(ctx, "b", 8, 0)...))
	})
}

func TestOverloadRefusesOnlyTheSurplus(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		answered := 0
		errs := c.crowd(ctx, "b", 3*places, 5*trip)
		_ = env.Sleep(ctx, time.Minute)
		for i, err := range errs {
			if err == nil {
				answered++
				require.Equal(t, 1, c.ran[i])
			} else {
				require.ErrorIs(t, err, request.ErrNotSent)
				require.Zero(t, c.ran[i])
			}
		}
		require.Equal(t, 2*places, answered)
	})
}

func TestLateAnswerGoesToNobody(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		for i := range 40 {
			to := abc[i%2]
			short, cancel := env.WithTimeout(ctx, trip/4)
			took, err := c.call(short, to, order{N: i, Sleep: trip})
			cancel()
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.NotErrorIs(t, err, request.ErrNotSent)
			require.Equal(t, trip/4, took)
			_, err = c.call(ctx, to, order{N: 100 + i})
			require.NoError(t, err)
		}
		require.Empty(t, c.failed, "giving up ends no stream")
	})
}

func TestErrorsSayWhetherItMayHaveRun(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		for _, to := range abc[:2] {
			for _, q := range []order{{Fail: true}, {Long: true}, {Sleep: time.Hour}} {
				took, err := c.call(ctx, to, q)
				require.Error(t, err)
				require.NotErrorIs(t, err, request.ErrNotSent)
				require.LessOrEqual(t, took, 2*within)
			}
			_, err := c.call(ctx, to, order{Text: strings.Repeat("x", 200)})
			require.ErrorIs(t, err, request.ErrNotSent)
			_, err = c.call(c.cancelledByNotSent(ctx), to, order{Sleep: 2 * trip})
			require.ErrorIs(t, err, context.Canceled)
			require.NotErrorIs(t, err, request.ErrNotSent)
			_, err = c.first(c.cancelledByNotSent(ctx), abc, 2, order{Sleep: 2 * trip})
			require.ErrorIs(t, err, context.Canceled)
			require.NotErrorIs(t, err, request.ErrNotSent)
		}
		_, err := c.call(ctx, "nobody", order{})
		require.ErrorIs(t, err, request.ErrNotSent)
		_, err = c.first(ctx, []p2p.PeerID{"b", "nobody"}, 2, order{})
		require.Error(t, err)
		require.NotErrorIs(t, err, request.ErrNotSent, "b has run it")
		_, err = c.first(ctx, []p2p.PeerID{"b", "b"}, 2, order{})
		require.ErrorContains(t, err, "listed twice")
	})
}

func TestPeerLeavesAndReturns(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		c.afterTrip(func(ctx context.Context) { require.NoError(t, c.Drop(ctx, "b")) })
		took, err := c.call(ctx, "b", order{Sleep: within / 2})
		require.ErrorIs(t, err, p2p.ErrGone)
		require.NotErrorIs(t, err, context.Canceled)
		require.Equal(t, trip, took)
		old := c.nodes["b"]
		old.stop()
		_, err = old.Call(ctx, "nobody", order{})
		require.ErrorContains(t, err, "scope has ended")
		c.start(ctx, "b", simnet.NodeConfig{})
		_, err = c.call(ctx, "b", order{})
		require.NoError(t, err, "a call waits for the connection")
		c.nodes["b"].stop()
		_, err = c.Join(ctx, "b", simnet.NodeConfig{Protocols: []string{}}) // without mesh.Run, which would add the protocol
		require.NoError(t, err)
		_, err = c.call(ctx, "b", order{})
		require.ErrorIs(t, err, p2p.ErrProtocol)
		require.ErrorIs(t, err, request.ErrNotSent)
	})
}

// A queue that is copied at each change costs a call ten times as much beside ten times as many others.
func TestWaitingCallCostsLittleMoreInALongQueue(t *testing.T) {
	bytesPerCall := func(calls int) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			network, _ := simnet.New(simnet.Config{}).Join(ctx, "a", simnet.NodeConfig{})
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				e, err := request.NewEndpoint(ctx, s, network, orders, echo)
				require.NoError(t, err)
				for range calls {
					s.Go("call", func(ctx context.Context) error {
						_, err := e.Call(ctx, "nobody", order{})
						require.ErrorIs(t, err, request.ErrNotSent)
						return nil
					})
				}
				return nil
			})
		}).Err)
		runtime.ReadMemStats(&after)
		return (after.TotalAlloc - before.TotalAlloc) / uint64(calls)
	}
	require.Less(t, bytesPerCall(4000), 2*bytesPerCall(400))
}

func TestCallsShareNoMemory(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		lists := request.Kind[[]int, []int]{Name: "list", Version: 1, QuestionBytes: 8, AnswerBytes: 8, Within: within}
		kept := []int{1}
		var arrived []int
		reply := func(_ context.Context, _ p2p.PeerID, q []int) ([]int, error) {
			arrived = append(arrived, q[0])
			q[0] = 0
			return kept, nil
		}
		var e *request.Endpoint[[]int, []int]
		for _, id := range []p2p.PeerID{"d", "e"} {
			network, _ := c.Join(ctx, id, simnet.NodeConfig{})
			e, _ = request.NewEndpoint(ctx, c.scope, network, lists, reply)
			config := mesh.Config{Network: network, Dial: []string{"d"}, Sessions: []mesh.Session{e.Session()}}
			c.scope.Go("mesh", func(ctx context.Context) error { return mesh.Run(ctx, config) })
		}
		q := []int{2}
		c.scope.Go("change", func(ctx context.Context) error { // while the call to d waits for its connection
			_ = env.Sleep(ctx, time.Nanosecond)
			q[0] = 3
			return nil
		})
		require.NoError(t, e.Quorum(ctx, []p2p.PeerID{"d", "e"}, q, func(from p2p.PeerID, a []int) bool {
			a[0] = 0
			return from == "d"
		}, nil))
		require.Equal(t, []int{2, 2}, arrived)
		require.Equal(t, []int{1}, kept)
	})
}

func TestCallerThatLeavesWithdrawsNoOtherCall(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		crowd := registry.Fork(c.scope, "crowd", func(ctx context.Context) ([]error, error) {
			_ = env.Sleep(ctx, trip/2)
			return c.crowd(ctx, "b", places-1, 2*trip), nil
		})
		last := registry.Fork(c.scope, "last", func(ctx context.Context) (time.Duration, error) {
			_ = env.Sleep(ctx, trip) // now every place is taken, and this call is the first in the queue
			return c.call(ctx, "b", order{})
		})
		short, cancel := env.WithTimeout(ctx, 2*trip)
		defer cancel()
		_, err := c.call(short, "b", order{Sleep: 2 * trip})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NotErrorIs(t, err, request.ErrNotSent)
		errs, _ := crowd.Wait(ctx)
		_, err = last.Wait(ctx)
		require.NoError(t, errors.Join(append(errs, err)...))
	})
}

func TestCancelledCallIsNotSent(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		ended, cancel := env.WithCancel(ctx)
		cancel()
		for range 20 {
			_, err := c.call(ended, "b", order{})
			require.ErrorIs(t, err, request.ErrNotSent)
			require.ErrorIs(t, err, context.Canceled)
		}
	})
}

func TestWaitingCallsAreSentInOrder(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		var answered, want []int
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for i := range places + 30 { // the places become free one by one
				want = append(want, i)
				s.Go("call", func(ctx context.Context) error {
					_, err := c.call(ctx, "b", order{N: i})
					answered = append(answered, i)
					return err
				})
				_ = env.Sleep(ctx, time.Microsecond)
			}
			return nil
		}))
		require.Equal(t, want, answered)
	})
}

func TestCallThatIsTakenLateStillHasItsTime(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		require.NoError(t, errors.Join(c.crowd(ctx, "b", 2*places, 7*trip)...), "the second half are sent before Within, and answered after it")
		took, err := c.call(ctx, "nobody", order{})
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.Equal(t, within, took)
	})
}
