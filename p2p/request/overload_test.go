package request_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
)

// The answers would take the link for 15 and for 100 seconds.
func TestAbandonedCallsAreHandledButNotAnswered(t *testing.T) {
	for _, q := range []errand{{Bytes: 10_000}, {Bytes: 10_000, Delay: time.Second}, {Bytes: linkBytes}, {Bytes: linkBytes, Delay: time.Second}} {
		runErrands(t, slowLink, errandKind(linkBytes, time.Minute), func(ctx context.Context, n *errands) {
			client := n.pair(ctx)
			short, cancel := env.WithTimeout(ctx, 2*trip)
			defer cancel()
			require.Error(t, together(short, client, "server", 100, q))
			require.NoError(t, env.Sleep(ctx, time.Minute))
			require.Equal(t, 100, n.finished)
			require.Less(t, n.BytesSent("server"), int64(2*linkBytes))
			require.Empty(t, n.failed)
		})
	}
}

func TestFewSmallAnswersAreNotDeclined(t *testing.T) {
	runErrands(t, distant, errandKind(100, time.Minute), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		short, cancel := env.WithTimeout(ctx, trip/4)
		defer cancel()
		require.Error(t, together(short, client, "server", 10, errand{Bytes: 100}))
		asked := n.BytesSent("client")
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.Equal(t, asked, n.BytesSent("client"))
		require.Greater(t, n.BytesSent("server"), int64(10*100))
	})
}

// The node itself is enough for each quorum. The questions to the server take the link for 15 seconds.
func TestAbandonedQuestionsYieldButDoNotStarve(t *testing.T) {
	runErrands(t, slowLink, errandKind(10_000, time.Minute), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		q := errand{Padding: make([]byte, 10_000)}
		for range 100 {
			require.NoError(t, client.Quorum(ctx, []p2p.PeerID{"client", "server"}, q, func(p2p.PeerID, []byte) bool { return true }, nil))
		}
		took, err := timed(ctx, client, q)
		require.NoError(t, err)
		require.Less(t, took, 2*time.Second)

		const callers = 20
		answers := n.repeat(client, callers, q)
		require.NoError(t, env.Sleep(ctx, 10*time.Minute))
		require.GreaterOrEqual(t, n.finished-*answers, 200+1, "all have arrived, although the callers fill the link")
	})
}

// The node itself is enough for each quorum, so the server never has a call with a caller.
func TestWritesOfQuorumsOpenTheWindowAgain(t *testing.T) {
	for _, q := range []errand{{}, {Delay: trip / 20}} {
		t.Run(q.Delay.String(), func(t *testing.T) {
			runErrands(t, distant, errandKind(2*linkBytes, 5*time.Second), func(ctx context.Context, n *errands) {
				client := n.pair(ctx)
				require.NoError(t, n.Throttle(ctx, "server", linkBytes/4))
				_, err := timed(ctx, client, errand{Bytes: 2*linkBytes - 10_000})
				require.ErrorIs(t, err, os.ErrDeadlineExceeded)
				require.NoError(t, n.Throttle(ctx, "server", 0))
				require.NoError(t, env.Sleep(ctx, 10*time.Second))

				const writes = 500
				n.finished = 0
				for range writes {
					require.NoError(t, client.Quorum(ctx, []p2p.PeerID{"client", "server"}, q, func(p2p.PeerID, []byte) bool { return true }, nil))
					require.NoError(t, env.Sleep(ctx, trip/10))
				}
				require.NoError(t, env.Sleep(ctx, time.Second))
				require.Greater(t, n.finished-writes, writes*9/10, "those that the server has handled")
			})
		})
	}
}
