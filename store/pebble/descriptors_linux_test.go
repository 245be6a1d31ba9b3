package pebble

import (
	"context"
	"fmt"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
)

func TestStoresShareTheDescriptors(t *testing.T) {
	const limit = 16384
	var before syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before))
	if before.Max < limit {
		t.Skip("the process may open too few files")
	}
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: limit, Max: before.Max}))
	defer func() { require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &before)) }()

	cfg := Config{fs: vfs.NewMem()}
	for range 2 { // closing returns the shares
		var shares []int
		require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
			for i := range 9 {
				db, err := openInScope(s, fmt.Sprint(home, i), cfg)
				if err != nil {
					return err
				}
				shares = append(shares, db.options(cfg, db.fuse, db.lock).MaxOpenFiles)
			}
			return nil
		}))
		require.Equal(t, []int{2048, 1024, 512, 256, 256, 256, 256, 256, 256}, shares)
	}
}
