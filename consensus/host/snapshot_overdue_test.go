package host

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
)

func TestTransferHoldsUpPruningOnlyWithinLimits(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		k, names := memoryKeeper(t), []snapshot.Name{{Index: 10}, {Index: 20}, {Index: 30}, {Index: 40}}
		if err := k.Save(ctx, 40, nil, make(SnapshotBytes, 10*overdueRateMin)); err != nil {
			return err
		}
		var o overdueTransfers
		served := func(retained uint64, member bool) []snapshot.Name { return o.without(ctx, k, names, retained, member) }
		pass := func(d time.Duration) { assert.NoError(t, env.Sleep(ctx, d)) }

		assert.Equal(t, names, served(10, false))
		pass(time.Hour) // it has held nothing up so far
		assert.Equal(t, names, served(11, false))
		pass(overdueGrace + 9*time.Second)
		assert.Equal(t, names, served(20, true))
		pass(2 * time.Second)
		assert.Equal(t, names[1:], served(20, true))

		assert.Equal(t, names[1:], served(20+overduePublicLags, false))
		assert.Equal(t, names[1:], served(1_000_000, true))
		assert.Equal(t, names[2:], served(1_000_000, false), "the newest two are kept anyway")
		return nil
	}).Err)
}
