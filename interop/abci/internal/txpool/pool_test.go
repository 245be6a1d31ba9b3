package txpool

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/p2p"
)

func TestOnlyItsOwnClassDelaysASender(t *testing.T) {
	classes := map[p2p.PeerID]trust.Class{"light": trust.Light, "trusted": trust.Trusted}
	for _, crowded := range []p2p.PeerID{"", "public", "light"} {
		p := New(Config{ClassOf: func(_ context.Context, peer p2p.PeerID) trust.Class { return classes[peer] }})
		take := map[p2p.PeerID]func(context.Context) error{
			"":       func(ctx context.Context) error { return p.clientQueue.Acquire(ctx, clientPlaces) },
			"public": func(ctx context.Context) error { return p.publicQueue.Acquire(ctx, 1) },
			"light":  func(ctx context.Context) error { return p.lightQueue.Acquire(ctx, 1) },
		}
		require.NoError(t, take[crowded](t.Context()))
		for _, from := range []p2p.PeerID{"", "public", "light", "trusted"} {
			wait, want := time.Minute, error(nil)
			if from == crowded {
				wait, want = 50*time.Millisecond, context.DeadlineExceeded
			}
			ctx, cancel := context.WithTimeout(t.Context(), wait)
			err := p.InTurnOf(ctx, from, func(context.Context) error { return nil })
			cancel()
			require.ErrorIs(t, err, want, "%q, while the places of %q are taken", from, crowded)
		}
	}
}
