package request_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
)

func TestFailedReplyEndsNoOtherCall(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		for _, to := range abc[:2] {
			slow := registry.Fork(c.scope, "slow", func(ctx context.Context) (time.Duration, error) {
				return c.call(ctx, to, order{Sleep: 7 * trip})
			})
			_, err := c.call(ctx, to, order{Long: true})
			require.ErrorIs(t, err, request.ErrAnswerTooLarge)
			require.NotErrorIs(t, err, request.ErrReplyFailed)
			_, err = c.call(ctx, to, order{Fail: true})
			require.ErrorIs(t, err, request.ErrReplyFailed)
			if to == "a" {
				require.ErrorContains(t, err, "a nested call")
			} else {
				require.NotContains(t, err.Error(), "a nested call", "the text stays on its node")
			}
			_, err = c.call(ctx, to, order{Sleep: time.Hour})
			require.ErrorIs(t, err, request.ErrReplyFailed)
			require.ErrorContains(t, err, "has not answered in 750ms")
			_, err = slow.Wait(ctx)
			require.NoError(t, err)
		}
	})
}

func TestMeshTracesTheErrorOfAReply(t *testing.T) {
	run(t, func(ctx context.Context, c *cluster) {
		for _, q := range []order{{Fail: true}, {Long: true}} {
			_, err := c.call(ctx, "b", q)
			require.Error(t, err)
		}
		require.Len(t, c.failed, 2)
		require.ErrorContains(t, c.failed[0], "a nested call")
		require.ErrorContains(t, c.failed[1], "limit is 128")
	})
}

// digit encodes any byte, and decodes only 0 to 9.
type digit byte

func (d digit) MarshalBinary() ([]byte, error) { return []byte{byte(d)}, nil }

func (d *digit) UnmarshalBinary(b []byte) error {
	if len(b) != 1 || b[0] > 9 {
		return errors.New("not a digit")
	}
	*d = digit(b[0])
	return nil
}

func TestUndecodableValueFailsOnlyItsCall(t *testing.T) {
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		digits := request.Kind[digit, digit]{Name: "digit", Version: 1, QuestionBytes: 9, AnswerBytes: 9, Within: within}
		var e *request.Endpoint[digit, digit]
		for _, id := range []p2p.PeerID{"server", "client"} {
			network, err := n.Join(ctx, id, simnet.NodeConfig{})
			require.NoError(t, err)
			e, err = request.NewEndpoint(ctx, n.scope, network, digits, func(_ context.Context, _ p2p.PeerID, q digit) (digit, error) {
				return q + 1, nil
			})
			require.NoError(t, err)
			n.serve(network, []string{"server"}, e.Session())
		}
		for _, peer := range []p2p.PeerID{"server", "client"} {
			_, err := e.Call(ctx, peer, 10)
			require.ErrorContains(t, err, "cannot decode the question")
			_, err = e.Call(ctx, peer, 9)
			require.ErrorContains(t, err, "not a digit")
			_, err = e.Call(ctx, peer, 8)
			require.NoError(t, err)
		}
		n.requireNoViolation()
	})
}

func TestPanicOfAReplyEndsMesh(t *testing.T) {
	runErrands(t, distant, errandKind(0, within), func(ctx context.Context, n *errands) {
		network, err := n.Join(ctx, "server", simnet.NodeConfig{})
		require.NoError(t, err)
		e, err := request.NewEndpoint(ctx, n.scope, network, n.kind, func(context.Context, p2p.PeerID, errand) ([]byte, error) {
			panic(errors.New("a bug"))
		})
		require.NoError(t, err)
		client := n.start(ctx, "client", []string{"server"})
		n.meanwhile(func(ctx context.Context) { _, _ = timed(ctx, client, errand{}) })
		require.ErrorAs(t, mesh.Run(ctx, mesh.Config{Network: network, Sessions: []mesh.Session{e.Session()}}), new(*registry.PanicError))
	})
}

func TestNewEndpointRefusesAFieldThatWouldNotArrive(t *testing.T) {
	type payment struct {
		To     string
		amount int
	}
	run(t, func(ctx context.Context, c *cluster) {
		asks := request.Kind[[]payment, int]{Name: "pay", Version: 1, QuestionBytes: 99, AnswerBytes: 99, Within: within}
		_, err := request.NewEndpoint(ctx, c.scope, c.a.network, asks, nil)
		require.ErrorContains(t, err, "amount")
		answers := request.Kind[int, payment]{Name: "pay", Version: 1, QuestionBytes: 99, AnswerBytes: 99, Within: within}
		_, err = request.NewEndpoint(ctx, c.scope, c.a.network, answers, func(_ context.Context, _ p2p.PeerID, q int) (payment, error) {
			return payment{amount: q}, nil
		})
		require.ErrorContains(t, err, "amount")
	})
}
