package simdisk_test

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/storetest"
)

func TestDurability(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		open := func(disk *simdisk.Disk) store.Store {
			s, err := disk.Open(ctx)
			require.NoError(t, err)
			return s
		}
		storetest.CheckDurability(ctx, t, func(testing.TB) (store.Store, func() store.Store) {
			disk := simdisk.New(simdisk.Config{SyncTime: time.Millisecond})
			return open(disk), func() store.Store { return open(disk.Images(ctx)[0]) }
		})
		return nil
	}).Err)
}

func TestALongQueueCostsNoMorePerBatch(t *testing.T) {
	allocated := func(batches int) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			s, err := simdisk.New(simdisk.Config{}).Open(ctx)
			for i := 0; i < batches && err == nil; i++ {
				_, err = s.Apply(ctx, batch("k", "v"), store.Queued)
			}
			return errors.Join(err, s.Close())
		}).Err)
		runtime.ReadMemStats(&after)
		return (after.TotalAlloc - before.TotalAlloc) / uint64(batches)
	}
	require.Less(t, allocated(3000), 2*allocated(300))
}
