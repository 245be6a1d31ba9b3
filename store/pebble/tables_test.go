package pebble

import (
	"context"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/fdlimit"
	"github.com/synodkit/synod/store"
)

func TestManyTablesStayOpen(t *testing.T) {
	const tables = 400
	if fdlimit.Max() < 40*tables {
		t.Skip("the process may open too few files")
	}
	require.NoError(t, with(home, Config{fs: vfs.NewMem(), MemTableBytes: 1 << 16}, func(ctx context.Context, db *DB) error {
		for i := range tables {
			ticket, err := db.Apply(ctx, put(fmt.Sprintf("%04d", i), "v"), store.Visible)
			require.NoError(t, err)
			require.NoError(t, ticket.Wait(ctx))
			require.NoError(t, db.impl.(*database).pebble.Flush())
		}
		readAll := func() (opened int64) {
			for i := range tables {
				_, err := db.Get(fmt.Appendf(nil, "%04d", i))
				require.NoError(t, err)
			}
			return db.impl.(*database).pebble.Metrics().FileCache.Misses
		}
		first := readAll()
		require.Less(t, readAll()-first, int64(tables/10))
		return nil
	}))
}
