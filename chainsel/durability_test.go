package chainsel

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestAcknowledgedStepsSurviveAPowerLoss(t *testing.T) {
	blocks := counted(30)
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		device := simdisk.New(simdisk.Config{})
		st, err := device.Open(ctx)
		require.NoError(t, err)
		cfg, _, _ := snapping(st)
		requireSynced := func(tip, snapshot chain.BlockNo) {
			t.Helper()
			d := cfg.disk()
			d.Store, err = device.Images(ctx)[0].Open(ctx)
			require.NoError(t, err)
			ends, _, err := d.Ends()
			require.NoError(t, err)
			require.Equal(t, tipOf(blocks[:tip]), ends.Tip)
			snapshots, err := d.Snapshots()
			require.NoError(t, err)
			require.NotEmpty(t, snapshots)
			require.Equal(t, snapshot, snapshots[0].At.BlockNo)
		}
		require.NoError(t, Begin(ctx, cfg, snapshotAfter(t, blocks[:2])))
		requireSynced(2, 2)
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			c, err := Open(ctx, s, cfg)
			require.NoError(t, err)
			add(t, ctx, c, blocks[2:17]...)
			return stm.Await(ctx, func(tx *stm.Tx) bool { return c.Snapshot(tx).BlockNo == 12 })
		}))
		requireSynced(17, 12)
		cfg.Durability = store.Visible // applies to moves alone
		_, err = Rewind(ctx, cfg, 11, 13)
		require.NoError(t, err)
		requireSynced(13, 2)
		require.NoError(t, Jump(ctx, cfg, snapshotAfter(t, blocks)))
		requireSynced(30, 30)
		return nil
	}).Err)
}
