package transport

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// endless is a network on which a further stream is always waiting.
type endless struct {
	Network
	protocol string
	accepted *stm.Var[int]
	open     map[*endlessStream]bool
}

type endlessStream struct {
	p2p.Stream
	of *endless
}

func (n *endless) Accept(ctx context.Context) (p2p.Incoming, error) {
	if err := stm.Do(ctx, func(tx *stm.Tx) error { n.accepted.Set(tx, n.accepted.Get(tx)+1); return nil }); err != nil {
		return p2p.Incoming{}, err
	}
	end, _ := p2ptest.Pipe(ctx)
	s := &endlessStream{end, n}
	n.open[s] = true
	return p2p.Incoming{Peer: "peer", Protocol: n.protocol, Stream: s}, nil
}

func (s *endlessStream) Reset(code p2p.Code) {
	delete(s.of.open, s)
	s.Stream.Reset(code)
}

// The seeds vary where the cancellation falls between Accept and the start of the stream's task.
func TestRouterResetsEveryStreamAtShutdown(t *testing.T) {
	for seed := range uint64(100) {
		network := &endless{protocol: ProtocolIDs()[0], open: map[*endlessStream]bool{}}
		result := sim.Run(seed, func(ctx context.Context) error {
			node, err := simnet.New(simnet.Config{}).Join(ctx, "router", simnet.NodeConfig{})
			must(err)
			network.Network, network.accepted = node, stm.NewVar(0)
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				running, stop := env.WithCancel(ctx)
				s.Go("stop", func(ctx context.Context) error {
					defer stop()
					return stm.Await(ctx, func(tx *stm.Tx) bool { return network.accepted.Get(tx) >= 3 })
				})
				_ = NewRouter(RouterConfig{Network: network}).Run(running) // it reports the cancellation
				return nil
			})
		})
		require.NoError(t, result.Err, "seed %d", seed)
		require.Empty(t, network.open, "seed %d", seed)
	}
}
