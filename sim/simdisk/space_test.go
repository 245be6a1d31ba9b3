package simdisk_test

import (
	"context"
	"errors"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/store"
)

func TestResize(t *testing.T) {
	simulated(t, simdisk.Config{CapacityBytes: 10}, func(ctx context.Context, d *simdisk.Disk, s store.Store) error {
		assert.NoError(t, d.Resize(ctx, 100))
		assert.NoError(t, apply(ctx, s, store.Durable, "a", "more than ten bytes"))
		assert.ErrorContains(t, d.Resize(ctx, 10), "minimum is 20")
		assert.NoError(t, d.PowerLoss(ctx))
		s, err := d.Open(ctx)
		if err != nil {
			return err
		}
		assert.NoError(t, apply(ctx, s, store.Durable, "b", "1"))
		assert.NoError(t, d.Resize(ctx, 25))
		assert.ErrorIs(t, errors.Join(apply(ctx, s, store.Durable, "c", "123"), s.Close()), syscall.ENOSPC)
		assert.Error(t, simdisk.New(simdisk.Config{}).Resize(ctx, 100))
		return nil
	})
}
