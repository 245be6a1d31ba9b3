package pebble

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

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
			if puts.Put([]byte{key}, value); key%10 != 0 {
				deletes.Delete([]byte{key})
			}
		}
		require.Zero(t, tablesAfter(new(store.Batch)))
		require.InDelta(t, 1_000_000, tablesAfter(puts), 50_000)
		require.InDelta(t, 100_000, tablesAfter(deletes), 50_000)
		return nil
	}))
}
