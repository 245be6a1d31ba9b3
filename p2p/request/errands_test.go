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
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
)

// errand asks for so many bytes after a delay.
type errand struct {
	Delay   time.Duration
	Stuck   bool // the reply ignores its context
	Bytes   int
	Padding []byte
}

type errandEndpoint = request.Endpoint[errand, []byte]

func errandKind(bytes int, within time.Duration) request.Kind[errand, []byte] {
	return request.Kind[errand, []byte]{Name: "errand", Version: 1, QuestionBytes: bytes + 100, AnswerBytes: bytes + 100, Within: within}
}

// errands is a network for tests that need their own limits, links or nodes.
type errands struct {
	*testing.T
	*simnet.Net
	scope  *registry.Scope
	kind   request.Kind[errand, []byte]
	failed []error // what mesh has traced

	running, most, finished, cancelled int // replies
}

func runErrands(t *testing.T, links simnet.Config, kind request.Kind[errand, []byte], script func(context.Context, *errands)) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			script(ctx, &errands{T: t, Net: simnet.New(links), scope: s, kind: kind})
			return nil
		})
	}).Err)
}

// start runs a node, whose session the edits may change.
func (n *errands) start(ctx context.Context, id p2p.PeerID, dial []string, edits ...func(*mesh.Session)) *errandEndpoint {
	network, err := n.Join(ctx, id, simnet.NodeConfig{})
	require.NoError(n, err)
	e, err := request.NewEndpoint(ctx, n.scope, network, n.kind, n.reply)
	require.NoError(n, err)
	session := e.Session()
	for _, edit := range edits {
		edit(&session)
	}
	n.serve(network, dial, session)
	return e
}

func (n *errands) serve(network mesh.Network, dial []string, sessions ...mesh.Session) {
	n.scope.Go("mesh", func(ctx context.Context) error {
		tracer := func(_ context.Context, f mesh.Failed) { n.failed = append(n.failed, f.Err) }
		return mesh.Run(ctx, mesh.Config{Network: network, Dial: dial, Sessions: sessions, Tracer: tracer})
	})
}

// pair returns the endpoint of "client", once that is connected to "server".
func (n *errands) pair(ctx context.Context, edits ...func(*mesh.Session)) *errandEndpoint {
	n.start(ctx, "server", nil, edits...)
	client := n.start(ctx, "client", []string{"server"}, edits...)
	require.NoError(n, env.Sleep(ctx, time.Second))
	return client
}

func (n *errands) reply(ctx context.Context, _ p2p.PeerID, q errand) ([]byte, error) {
	n.running++
	defer func() { n.running-- }()
	n.most = max(n.most, n.running)
	if q.Stuck {
		ctx = env.WithoutCancel(ctx)
	}
	if err := env.Sleep(ctx, q.Delay); err != nil {
		if errors.Is(err, context.Canceled) {
			n.cancelled++
		}
		return nil, err
	}
	n.finished++
	return make([]byte, q.Bytes), nil
}

func (n *errands) requireNoViolation() {
	for _, err := range n.failed {
		require.NotErrorAs(n, err, new(*p2p.Violation))
	}
}

// timed asks "server", and returns how long that took.
func timed(ctx context.Context, e *errandEndpoint, q errand) (time.Duration, error) {
	began := env.Now(ctx)
	_, err := e.Call(ctx, "server", q)
	return env.Since(ctx, began), err
}

// together asks a peer so many times at once, and returns the errors.
func together(ctx context.Context, e *errandEndpoint, peer p2p.PeerID, calls int, q errand) error {
	errs := make([]error, calls)
	_ = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		for i := range calls {
			s.Go("call", func(ctx context.Context) error {
				_, errs[i] = e.Call(ctx, peer, q)
				return nil
			})
		}
		return nil
	})
	return errors.Join(errs...)
}

// meanwhile runs f beside the script.
func (n *errands) meanwhile(f func(context.Context)) {
	n.scope.Go("meanwhile", func(ctx context.Context) error {
		f(ctx)
		return nil
	})
}
