package pebble

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

func TestReclaimShrinksTheTables(t *testing.T) {
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		db, err := Open(s, t.TempDir(), Config{})
		require.NoError(t, err)
		tablesAfter := func(b *store.Batch) int64 {
			ticket, err := db.Apply(ctx, b, store.Visible)
			require.NoError(t, err)
			require.NoError(t, errors.Join(ticket.Wait(ctx), db.Reclaim(ctx)))
			return db.impl.(*database).pebble.Metrics().Total().TablesSize
		}
		puts, deletes, value, random := new(store.Batch), new(store.Batch), make([]byte, 10_000), rand.NewChaCha8([32]byte{})
		for key := range byte(100) {
			_, _ = random.Read(value)
			puts.Put([]byte{key}, value)
			if key%10 != 0 {
				deletes.Delete([]byte{key})
			}
		}
		require.Zero(t, tablesAfter(new(store.Batch)))
		require.InDelta(t, 1_000_000, tablesAfter(puts), 50_000)
		require.InDelta(t, 100_000, tablesAfter(deletes), 50_000)
		return nil
	}))
}

// A write fails while overlapping tables are flushed and compacted. Reclaim returns the failure, and nothing durable is lost.
func TestReclaimOnAFailingDisk(t *testing.T) {
	for _, file := range []string{"MANIFEST", ".sst"} {
		for i := range int32(long.N(10, 60)) {
			what, disk, at := fmt.Sprint(file, " operation ", i), vfs.NewMem(), errorfs.OnIndex(i)
			var reclaiming atomic.Bool
			inject := errorfs.InjectorFunc(func(op errorfs.Op) error {
				writes := op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData
				if reclaiming.Load() && writes && strings.Contains(op.Path, file) {
					return at.MaybeError(op)
				}
				return nil
			})
			durable := 0
			cfg := Config{fs: errorfs.Wrap(disk, inject), MemTableBytes: 1 << 16, manifestBytes: 1}
			err := with(home, cfg, func(ctx context.Context, db *DB) error {
				for {
					n, err := load(ctx, db, 40)
					durable = max(durable, n)
					if err != nil {
						return err
					}
					reclaiming.Store(true)
					err = db.Reclaim(ctx)
					reclaiming.Store(false)
					if err != nil {
						require.ErrorIs(t, err, store.ErrFailed, what)
						return err
					}
				}
			})
			require.ErrorIs(t, err, errorfs.ErrInjected, what)
			holds(t, disk, durable, what)
		}
	}
}
