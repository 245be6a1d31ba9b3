package tail_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/tail"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
)

// The simulated nodes have libp2p's limits, so the 33rd session fails if the earlier ones are not closed.
func TestManySessions(t *testing.T) {
	lines := 0
	run := func(ctx context.Context, s *registry.Scope) error {
		net, log := simnet.New(simnet.Config{}), tail.NewLog()
		limits := simnet.NodeConfig{Protocols: []string{tail.Protocol().ID()}, StreamsPeerMax: 32}
		writer, errWriter := net.Join(ctx, "writer", limits)
		reader, errReader := net.Join(ctx, "reader", limits)
		if err := errors.Join(errWriter, errReader, write(ctx, log, "hello")); err != nil {
			return err
		}
		err := s.Daemon(ctx, "serve", func(ctx context.Context, ready func()) error {
			ready()
			return serve(ctx, writer, log)
		})
		for i := 0; i < 40 && err == nil; i++ {
			err = follow(ctx, reader, "writer", func(string) bool {
				lines++
				return false
			})
		}
		return err
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, run) }).Err)
	require.Equal(t, 40, lines)
}
