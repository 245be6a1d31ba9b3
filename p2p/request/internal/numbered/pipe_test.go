package numbered

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

var testKind = Kind{Name: "test", QuestionBytes: 1 << 20, AnswerBytes: 1 << 20, Within: time.Second,
	Errors: Errors{errors.New("failed"), errors.New("too large"), errors.New("busy")}}

// pipe is the mock's end of a stream to one side of an endpoint. That takes it for a public peer.
type pipe struct {
	*testing.T
	scope    *registry.Scope
	endpoint *Endpoint
	stream   p2p.Stream
	reported []*p2p.Violation
}

func onPipe(t *testing.T, side func(*Endpoint, context.Context, p2p.Conn) error, script func(context.Context, *pipe)) {
	reply := func(ctx context.Context, _ p2p.PeerID, _ []byte) ([]byte, error) {
		return make([]byte, testKind.AnswerBytes/2), env.Sleep(ctx, time.Millisecond)
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			ours, theirs := simnet.NewLink(ctx, simnet.Config{}).Pipe()
			defer ours.Reset(p2p.CodeShutdown)
			network, err := simnet.New(simnet.Config{}).Join(ctx, "self", simnet.NodeConfig{})
			require.NoError(t, err)
			p := &pipe{T: t, scope: s, endpoint: New(testKind, network, reply, Decoders{}), stream: ours}
			require.NoError(t, s.Daemon(ctx, "endpoint", p.endpoint.Run))
			report := func(_ context.Context, v *p2p.Violation) { p.reported = append(p.reported, v) }
			s.Go("side", func(ctx context.Context) error {
				err := side(p.endpoint, ctx, p2p.Conn{Peer: "peer", Stream: theirs, Report: report})
				require.NotErrorAs(t, err, new(*registry.PanicError))
				return nil
			})
			script(ctx, p)
			return nil
		})
	}).Err)
}

func appendFrame(b []byte, f frame) []byte {
	b, _, _ = table.Frames{}.Append(b, &f) // a frame has no error
	return b
}

func (p *pipe) send(frames ...frame) {
	for _, f := range frames {
		_, err := p.stream.Write(appendFrame(nil, f))
		require.NoError(p, err)
	}
}

// reserved returns how many of the bytes for public peers are taken.
func (p *pipe) reserved(ctx context.Context) int {
	free := stm.Peek(ctx, func(tx *stm.Tx) int { return p.endpoint.public.Free(tx) + p.endpoint.arriving.Free(tx) })
	return publicBytesMax + arrivingBytesMax - free
}
