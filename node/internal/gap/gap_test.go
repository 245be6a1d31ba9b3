package gap

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestEssentialSourceWaitsOnlyForItsLike(t *testing.T) {
	for _, c := range []struct {
		first, second bool // are essential
		wait          time.Duration
	}{{false, true, 0}, {true, true, waitMin}, {true, false, waitMin}, {false, false, waitMin}} {
		var waited time.Duration
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			g := New(func(*stm.Tx) chain.BlockNo { return 0 })
			g.upto.Store(ctx, 1)
			fill := func(essential bool, meanwhile func() error) error {
				s := g.NewSource()
				s.Essential = essential
				return s.Fill(ctx, func(_, _ chain.BlockNo) (Answer, error) { return Answer{}, meanwhile() }, nil)
			}
			began := env.Now(ctx)
			err := fill(c.first, func() error { return fill(c.second, ctx.Err) })
			waited = env.Since(ctx, began)
			return err
		}).Err)
		require.Equal(t, c.wait, waited, "%+v", c)
	}
}
