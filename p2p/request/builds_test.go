package request_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/p2p/table"
)

// onTwoBuilds runs a client and a server whose kinds differ. Neither may end a stream.
func onTwoBuilds(t *testing.T, client, server request.Kind[errand, []byte], script func(context.Context, *errands, *errandEndpoint)) {
	runErrands(t, distant, server, func(ctx context.Context, n *errands) {
		n.start(ctx, "server", nil)
		n.kind = client
		script(ctx, n, n.start(ctx, "client", []string{"server"}))
		require.NoError(t, env.Sleep(ctx, time.Minute))
		for _, err := range n.failed {
			require.ErrorContains(t, err, "a reply has failed")
		}
	})
}

func TestHigherAnswerLimitOfEitherSideFailsNoCall(t *testing.T) {
	low, high := errandKind(0, time.Minute), errandKind(4<<20, time.Minute)
	for _, kinds := range [][2]request.Kind[errand, []byte]{{low, high}, {high, low}} {
		onTwoBuilds(t, kinds[0], kinds[1], func(ctx context.Context, n *errands, client *errandEndpoint) {
			require.NoError(t, together(ctx, client, "server", 100, errand{Delay: trip}))
			require.Equal(t, 15, n.most)
		})
	}
}

func TestMessageAboveTheLimitOfOneSideFailsAlone(t *testing.T) {
	low, high := errandKind(0, time.Minute), errandKind(4<<20, time.Minute)
	for _, bytes := range []int{1000, 4 << 20} {
		onTwoBuilds(t, low, high, func(ctx context.Context, n *errands, client *errandEndpoint) {
			_, err := timed(ctx, client, errand{Bytes: bytes})
			require.ErrorIs(t, err, request.ErrAnswerTooLarge)
			require.ErrorContains(t, err, "this node's AnswerBytes is 100")
			require.NoError(t, env.Sleep(ctx, time.Minute))
			require.Less(t, n.BytesSent("server"), int64(1<<20), "the rest of the answer is cancelled")
		})
		onTwoBuilds(t, high, low, func(ctx context.Context, _ *errands, client *errandEndpoint) {
			_, err := timed(ctx, client, errand{Bytes: bytes})
			require.ErrorIs(t, err, request.ErrAnswerTooLarge)
			require.ErrorContains(t, err, "AnswerBytes is 100")
			_, err = timed(ctx, client, errand{Padding: make([]byte, bytes)})
			require.ErrorIs(t, err, request.ErrReplyFailed)
			require.ErrorContains(t, err, "the peer's QuestionBytes")
		})
	}
}

func TestServerWithALongerWithinIsNotTakenForSilent(t *testing.T) {
	for _, longer := range []time.Duration{time.Minute, table.Forever} {
		onTwoBuilds(t, errandKind(0, within), errandKind(0, longer), func(ctx context.Context, _ *errands, client *errandEndpoint) {
			_, err := timed(ctx, client, errand{Delay: 40 * time.Second})
			require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		})
	}
}

func TestSilentServerIsBlamedAfterItsOwnWithin(t *testing.T) {
	runErrands(t, distant, errandKind(0, 10*within), func(ctx context.Context, n *errands) {
		n.start(ctx, "server", nil)
		n.kind.Within = within
		_, err := timed(ctx, n.start(ctx, "client", []string{"server"}), errand{Delay: time.Hour, Stuck: true})
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.NoError(t, env.Sleep(ctx, 10*within))
		require.NotEmpty(t, n.failed)
		require.ErrorAs(t, n.failed[0], new(*p2p.Violation))
	})
}
