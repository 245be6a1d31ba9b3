package request_test

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/sim/simnet"
)

var distant = simnet.Config{Latency: trip / 2}

func TestOpenCallsAreBoundedByCountAndBytes(t *testing.T) {
	for bytes, want := range map[int]int{0: places, 1 << 20: 63, 16<<20 - 101: 3} {
		runErrands(t, distant, errandKind(bytes, time.Minute), func(ctx context.Context, n *errands) {
			client := n.pair(ctx)
			for travel, peer := range []p2p.PeerID{"client", "server"} {
				n.most = 0
				began := env.Now(ctx)
				require.NoError(t, together(ctx, client, peer, 2*want, errand{Delay: trip}))
				require.Equal(t, want, n.most)
				require.Equal(t, 2*time.Duration(1+travel)*trip, env.Since(ctx, began))
			}
			require.Empty(t, n.failed)
		})
	}
}

func TestAbandonedCallGoesOnUntilItsPlaceIsNeeded(t *testing.T) {
	for travel, peer := range []p2p.PeerID{"client", "server"} {
		runErrands(t, distant, errandKind(0, time.Minute), func(ctx context.Context, n *errands) {
			client := n.pair(ctx)
			short, cancel := env.WithTimeout(ctx, trip)
			defer cancel()
			require.NotErrorIs(t, together(short, client, peer, places, errand{Delay: 10 * time.Second}), request.ErrNotSent)
			require.NoError(t, env.Sleep(ctx, time.Second))
			require.Equal(t, places, n.running)

			began := env.Now(ctx)
			require.NoError(t, together(ctx, client, peer, 3, errand{Delay: trip}))
			require.Equal(t, time.Duration(1+2*travel)*trip, env.Since(ctx, began), "one round trip frees the places")
			require.NoError(t, env.Sleep(ctx, time.Minute))
			require.Equal(t, 3, n.cancelled)
			require.Equal(t, places, n.finished)
			require.Empty(t, n.failed)
		})
	}
}

func TestCancelledReplyKeepsItsPlaceUntilItReturns(t *testing.T) {
	runErrands(t, distant, errandKind(0, time.Minute), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		short, cancel := env.WithTimeout(ctx, trip)
		defer cancel()
		require.Error(t, together(short, client, "server", places, errand{Delay: time.Second, Stuck: true}))
		took, err := timed(ctx, client, errand{})
		require.NoError(t, err)
		require.Equal(t, time.Second+trip, took)
		require.Equal(t, places, n.most)
	})
}

// The node itself is enough, so most quorums end before the link has room for the other question.
func TestSlowerMembersOfAQuorumGetTheirQuestions(t *testing.T) {
	runErrands(t, slowLink, errandKind(10_000, time.Minute), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		for range 100 {
			require.NoError(t, client.Quorum(ctx, []p2p.PeerID{"client", "server"}, errand{Padding: make([]byte, 10_000)}, func(p2p.PeerID, []byte) bool { return true }, nil))
		}
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.Equal(t, 200, n.finished)
	})
}

func TestReplyOutlastsItsConnection(t *testing.T) {
	runErrands(t, distant, errandKind(0, time.Minute), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		n.meanwhile(func(ctx context.Context) {
			_ = env.Sleep(ctx, trip)
			require.NoError(t, n.Drop(ctx, "client"))
		})
		_, err := timed(ctx, client, errand{Delay: time.Second})
		require.ErrorIs(t, err, p2p.ErrGone)
		require.NoError(t, env.Sleep(ctx, time.Second))
		require.Equal(t, 1, n.finished)
	})
}

func TestStuckReplyDoesNotLockItsPeerOut(t *testing.T) {
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		for range 3 { // the client drops the silent server, and dials again
			_, err := timed(ctx, client, errand{Delay: time.Hour, Stuck: true})
			require.ErrorIs(t, err, os.ErrDeadlineExceeded)
			require.NoError(t, env.Sleep(ctx, 5*within))
			_, err = timed(ctx, client, errand{})
			require.NoError(t, err)
		}
		require.Equal(t, 3, n.running)
	})
}

func TestStuckReplyFailsAloneAndShrinksNoWindow(t *testing.T) {
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		n.meanwhile(func(ctx context.Context) {
			took, err := timed(ctx, client, errand{Delay: 3 * within, Stuck: true})
			require.ErrorIs(t, err, os.ErrDeadlineExceeded)
			require.NotErrorIs(t, err, request.ErrNotSent)
			require.Equal(t, within, took)
		})
		require.NoError(t, env.Sleep(ctx, trip/2))
		for range 40 {
			began := env.Now(ctx)
			require.NoError(t, together(ctx, client, "server", 5, errand{}))
			require.Equal(t, trip, env.Since(ctx, began))
		}
		require.Empty(t, n.failed)
	})
}

// needing is a network that retains one peer, as a libp2p.Network can.
type needing struct {
	*simnet.Node
	needed p2p.PeerID
}

func (n needing) Transport() p2p.Network     { return n }
func (n needing) Needs(peer p2p.PeerID) bool { return peer == n.needed }

// Twenty strangers would each take 3 calls of 16 MiB, and all public peers together get 15.
func TestPublicPeersShareALimit(t *testing.T) {
	runErrands(t, distant, errandKind(16<<20-101, 8*time.Second), func(ctx context.Context, n *errands) {
		member := n.start(ctx, "member", nil)
		retained := n.start(ctx, "retained", []string{"server"})
		network, err := n.Join(ctx, "server", simnet.NodeConfig{})
		require.NoError(t, err)
		server, err := request.NewEndpoint(ctx, n.scope, needing{network, "retained"}, n.kind, n.reply)
		require.NoError(t, err)
		n.serve(network, []string{"member"}, server.Session())
		var strangers []*errandEndpoint
		for i := range 20 {
			strangers = append(strangers, n.start(ctx, p2p.PeerID(fmt.Sprint("stranger", i)), []string{"server"}))
		}
		require.NoError(t, env.Sleep(ctx, time.Second))
		crowd := func(q errand) {
			for _, e := range strangers[1:] {
				n.meanwhile(func(ctx context.Context) { _ = together(ctx, e, "server", 3, q) })
			}
			require.NoError(t, env.Sleep(ctx, trip/10))
		}

		crowd(errand{Delay: time.Hour})
		for _, e := range []*errandEndpoint{member, retained} {
			took, err := timed(ctx, e, errand{})
			require.NoError(t, err)
			require.Equal(t, trip, took, "it waits for no stranger")
		}
		_, err = timed(ctx, strangers[0], errand{})
		require.ErrorIs(t, err, request.ErrBusy)
		require.Equal(t, 15, n.running)

		require.NoError(t, env.Sleep(ctx, time.Minute))
		n.finished = 0
		crowd(errand{Delay: trip})
		_, err = timed(ctx, strangers[0], errand{})
		require.NoError(t, err, "a question waits for quick replies")
		require.NoError(t, env.Sleep(ctx, time.Second))
		require.Equal(t, 3*19+1, n.finished)
		n.requireNoViolation()
	})
}
