package account

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestPeerThatCostsNothingForLongIsForgotten(t *testing.T) {
	assert.NoError(t, sim.Run(1, func(ctx context.Context) error {
		a := newAccounts(Config{})
		for _, c := range []struct {
			pause time.Duration
			peer  p2p.PeerID
			known int
		}{{0, "a", 1}, {15 * time.Second, "b", 2}, {15 * time.Second, "c", 2}} {
			assert.NoError(t, env.Sleep(ctx, c.pause))
			assert.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
				a.charge(tx, c.peer, 1)
				return nil
			}))
			assert.Equal(t, c.known, a.loads.Load(ctx).Len())
		}
		return nil
	}).Err)
}
