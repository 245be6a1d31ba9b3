package libp2p_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

func TestOpenUnderAnEndedContextLeavesNothing(t *testing.T) {
	check := func(t *testing.T, ctx context.Context, a, b node) {
		id := mustConnect(t, ctx, a, b)
		ended, cancel := cancellable(ctx)
		cancel(errDone)
		flat(t, 8_000, func(int) {
			_, err := a.Open(ended, id, echoID)
			require.ErrorIs(t, err, errDone)
		}, a, b)
	}
	transports(t, func(t *testing.T, tr libp2p.Transport) {
		two(t, tr, func(ctx context.Context, _ *registry.Scope, a, b node) { check(t, ctx, a, b) })
	})
	t.Run("stock host", func(t *testing.T) {
		scope(t, func(ctx context.Context, s *registry.Scope) {
			check(t, ctx, stockNode(t, s, libp2p.Config{}), stockNode(t, s, libp2p.Config{}))
		})
	})
}
