package replica

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/registry"
)

func TestUploadCapHoldsBackOnlyPublicPeers(t *testing.T) {
	within(t, func(ctx context.Context, s *registry.Scope) {
		h := newHome(t, 1, 20*time.Millisecond)
		fullNode := func(dial ...*Replica) *Replica {
			cfg := configOf(h, 0)
			cfg.Keys = home.Keys{Host: newHome(t, 1, time.Second).Nodes[0].Host}
			r, _ := started(t, ctx, s, cfg, dial...)
			return r
		}
		configured := fullNode()
		capped := configOf(h, 0)
		capped.PublicUpload = 1
		producer, _ := started(t, ctx, s, capped, configured)
		public := fullNode(producer)
		await(t, ctx, configured, func(s api.Status) bool { return s.Height >= 30 })
		require.Zero(t, await(t, ctx, public, func(api.Status) bool { return true }).Height)
	})
}
