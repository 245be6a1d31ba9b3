package request_test

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
)

func TestSilentPeerHoldsUpNobody(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		require.NoError(t, c.Clog(ctx, "b", "a"))
		for i := range 100 {
			began := env.Now(ctx)
			heard, err := c.first(ctx, abc, 2, order{N: i})
			require.NoError(t, err)
			require.Equal(t, []p2p.PeerID{"a", "c"}, heard)
			require.Equal(t, trip, env.Since(ctx, began))
		}
		took, err := c.call(ctx, "b", order{})
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.LessOrEqual(t, took, 2*within)
		require.NoError(t, c.Unclog(ctx, "b", "a"))
		_ = env.Sleep(ctx, 3*time.Second)
		c.takes(ctx, "b", trip)
	})
}

func TestQuorumLeavesTheCountToItsCaller(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		weights, sum, began := map[p2p.PeerID]int{"a": 1, "b": 1, "c": 5}, 0, env.Now(ctx)
		require.NoError(t, c.a.Quorum(ctx, abc, order{At: "c", Sleep: trip}, func(from p2p.PeerID, _ order) bool {
			sum += weights[from]
			return sum >= 5
		}, nil))
		require.Equal(t, 2*trip, env.Since(ctx, began), "two light peers are not enough")
		heard, err := c.first(ctx, abc, 4, order{})
		require.ErrorContains(t, err, "no quorum after answers from 3 of 3 peers")
		require.ElementsMatch(t, abc, heard)
		heard, err = c.first(ctx, abc, 3, order{At: "a", Fail: true})
		require.ErrorContains(t, err, "no answer from a")
		require.ElementsMatch(t, abc[1:], heard, "one failure cancels no other call")
		_, err = c.first(ctx, nil, 1, order{})
		require.Error(t, err)
		heard, err = c.first(ctx, abc, 2, order{})
		require.NoError(t, err)
		require.Len(t, heard, 2, "nothing follows the answer that was enough")
	})
}

func TestHopelessEndsAQuorumAtOnce(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		never := func(p2p.PeerID, order) bool { return false }
		peers, q := []p2p.PeerID{"nobody", "b"}, order{Fail: true}
		for limit, want := range []time.Duration{trip, within} {
			var notSent []bool
			began := env.Now(ctx)
			err := c.a.Quorum(ctx, peers, q, never, func(from p2p.PeerID, err error) bool {
				require.ErrorContains(t, err, string(from))
				notSent = append(notSent, errors.Is(err, request.ErrNotSent))
				return len(notSent) > limit
			})
			require.ErrorContains(t, err, "no answer from b")
			require.NotErrorIs(t, err, request.ErrNotSent)
			require.Equal(t, []bool{false, true}[:limit+1], notSent)
			require.Equal(t, want, env.Since(ctx, began))
		}
		dawdle := func(p2p.PeerID, order) bool { return env.Sleep(ctx, 2*trip) != nil } // until the cancellation has ended b's call
		err := c.a.Quorum(c.cancelledByNotSent(ctx), abc[:2], order{At: "b", Sleep: 2 * trip}, dawdle, func(from p2p.PeerID, err error) bool {
			t.Errorf("%s is blamed for the caller's cancellation: %v", from, err)
			return false
		})
		require.ErrorIs(t, err, context.Canceled)
	})
}

func TestSlowPeerHoldsUpNoQuorum(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		for i := range 100 {
			began := env.Now(ctx)
			heard, err := c.first(ctx, abc, 2, order{N: i, At: "b", Sleep: 7 * trip})
			require.NoError(t, err)
			require.Equal(t, []p2p.PeerID{"a", "c"}, heard)
			require.Equal(t, trip, env.Since(ctx, began))
		}
		require.Empty(t, c.failed, "it is slow, but not late")
	})
}

func TestQuorumSaysHowFarItGotBeforeItsContextEnded(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		_, err := c.first(c.cancelledByNotSent(ctx), abc[:2], 2, order{At: "b", Sleep: trip})
		require.EqualError(t, err, `request: kind "order" has no quorum after answers from 1 of 2 peers: `+context.Canceled.Error())
	})
}
