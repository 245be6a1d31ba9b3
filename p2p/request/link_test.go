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

const linkBytes = 64 << 10 // in a second

var slowLink = simnet.Config{Latency: trip / 2, BytesPerSecond: linkBytes}

// repeat lets some callers ask again and again, and returns the count of their answers.
func (n *errands) repeat(e *errandEndpoint, callers int, q errand) *int {
	answers := new(int)
	for range callers {
		n.meanwhile(func(ctx context.Context) {
			for ctx.Err() == nil {
				if _, err := e.Call(ctx, "server", q); err == nil {
					*answers++
				}
			}
		})
	}
	return answers
}

// The link carries 60 large messages in a minute.
func TestCallsFollowASlowLink(t *testing.T) {
	for _, load := range []struct {
		large   errand
		callers int
		small   int // further callers
		want    int
	}{
		{large: errand{Bytes: linkBytes}, callers: 8, want: 50},
		{large: errand{Bytes: linkBytes}, callers: 300, want: 50},
		{large: errand{Padding: make([]byte, linkBytes)}, callers: 8, want: 50},
		{large: errand{Padding: make([]byte, linkBytes)}, callers: 300, want: 50},
		{large: errand{Bytes: linkBytes}, callers: 8, small: 4, want: 35},
	} {
		t.Run(fmt.Sprint(load.large.Bytes, "/", load.callers, "/", load.small), func(t *testing.T) {
			runErrands(t, slowLink, errandKind(linkBytes, 5*time.Second), func(ctx context.Context, n *errands) {
				client := n.pair(ctx)
				answers := n.repeat(client, load.callers, load.large)
				n.repeat(client, load.small, errand{})
				require.NoError(t, env.Sleep(ctx, time.Minute))
				require.GreaterOrEqual(t, *answers, load.want)
				require.Empty(t, n.failed)
			})
		})
	}
}

func TestWindowOpensAgainWhenTheLinkRecovers(t *testing.T) {
	runErrands(t, distant, errandKind(linkBytes, 5*time.Second), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		require.NoError(t, n.Throttle(ctx, "server", linkBytes))
		require.ErrorIs(t, together(ctx, client, "server", 8, errand{Bytes: linkBytes}), os.ErrDeadlineExceeded)
		require.NoError(t, env.Sleep(ctx, 10*time.Second))
		require.NoError(t, n.Throttle(ctx, "server", 0))
		var took []time.Duration
		for range 3 {
			began := env.Now(ctx)
			require.NoError(t, together(ctx, client, "server", places, errand{}))
			took = append(took, env.Since(ctx, began))
		}
		require.Greater(t, took[0], 2*trip)
		require.Equal(t, trip, took[2])
	})
}

func TestRepliesThatUseAllTheirTimeKeepNoWindowSmall(t *testing.T) {
	runErrands(t, slowLink, errandKind(2*linkBytes, within), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		_, err := timed(ctx, client, errand{Bytes: 2 * linkBytes})
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.NoError(t, env.Sleep(ctx, 2*within))
		n.repeat(client, 10, errand{Delay: time.Hour})
		require.NoError(t, env.Sleep(ctx, 10*within))
		require.Equal(t, 1, n.most)
		require.NoError(t, env.Sleep(ctx, 10*within))
		require.Equal(t, 10, n.most)
	})
}

func TestSmallCallOvertakesALargeOne(t *testing.T) {
	const size = 10 << 20
	for _, large := range []errand{{Bytes: size}, {Padding: make([]byte, size)}} {
		link := simnet.Config{Latency: trip / 2, BytesPerSecond: 1 << 20}
		runErrands(t, link, errandKind(size, time.Minute), func(ctx context.Context, n *errands) {
			client := n.pair(ctx)
			answers := n.repeat(client, 1, large)
			require.NoError(t, env.Sleep(ctx, time.Second))
			took, err := timed(ctx, client, errand{Bytes: 50_000})
			require.NoError(t, err)
			require.Less(t, took, 3*trip)
			require.Zero(t, *answers)
			require.NoError(t, env.Sleep(ctx, 10*time.Second))
			require.Equal(t, 1, *answers)
		})
	}
}

// The short calls alone would fill the link.
func TestShortCallsStarveNoLongOne(t *testing.T) {
	runErrands(t, slowLink, errandKind(linkBytes, 5*time.Second), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		short := n.repeat(client, 8, errand{Bytes: 10_000})
		long := n.repeat(client, 1, errand{Bytes: 33_000})
		require.NoError(t, env.Sleep(ctx, 2*time.Minute))
		require.Greater(t, *long, *short/8/2, "its caller gets over half as many answers as each other one")
		require.Empty(t, n.failed)
	})
}

func TestPeerIsNotBlamedForASlowLink(t *testing.T) {
	runErrands(t, slowLink, errandKind(8*linkBytes, within), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		for _, q := range []errand{{Bytes: 8 * linkBytes}, {Padding: make([]byte, 8*linkBytes)}} {
			took, err := timed(ctx, client, q)
			require.ErrorIs(t, err, os.ErrDeadlineExceeded)
			require.NotErrorIs(t, err, request.ErrNotSent)
			require.LessOrEqual(t, took, 2*within)
			require.NoError(t, env.Sleep(ctx, time.Minute))
		}
		_, err := timed(ctx, client, errand{Padding: make([]byte, linkBytes*3/2)})
		require.NoError(t, err, "Within begins at the end of the question")
		require.Empty(t, n.failed)
	})
}

// The question fits one frame, whose write takes longer than Within.
func TestPeerIsNotBlamedWhileItsQuestionIsBeingWritten(t *testing.T) {
	link := simnet.Config{Latency: trip / 2, BytesPerSecond: 20_000}
	runErrands(t, link, errandKind(linkBytes, within), func(ctx context.Context, n *errands) {
		_, err := timed(ctx, n.pair(ctx), errand{Padding: make([]byte, 30_000)})
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.Empty(t, n.failed)
		require.Equal(t, 1, n.finished)
	})
}

func TestPeerThatSendsTooLittleIsBlamed(t *testing.T) {
	runErrands(t, distant, errandKind(linkBytes, within), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		require.NoError(t, n.Throttle(ctx, "server", 20_000))
		_, err := timed(ctx, client, errand{Bytes: linkBytes})
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.NoError(t, env.Sleep(ctx, within/4))
		var v *p2p.Violation
		require.NotEmpty(t, n.failed)
		require.ErrorAs(t, n.failed[0], &v)
		require.Equal(t, p2p.Timeout, v.Kind)
	})
}

func TestQuestionBehindOthersIsNotSent(t *testing.T) {
	runErrands(t, slowLink, errandKind(linkBytes, time.Minute), func(ctx context.Context, n *errands) {
		client := n.pair(ctx)
		large := errand{Padding: make([]byte, linkBytes)}
		n.meanwhile(func(ctx context.Context) { require.NoError(t, together(ctx, client, "server", 3, large)) })
		require.NoError(t, env.Sleep(ctx, trip))
		short, cancel := env.WithTimeout(ctx, trip)
		defer cancel()
		_, err := timed(short, client, large)
		require.ErrorIs(t, err, request.ErrNotSent)
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.Equal(t, 3, n.finished)
	})
}
