package main

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

// Releases up to v0.5.0 set no Config.Version.
func TestDirectoryAndBackupOfVersionZeroOpen(t *testing.T) {
	alone := func(cluster string) service.Config {
		c := service.Config{Dir: t.TempDir(), Cluster: cluster, Timeout: 100 * time.Millisecond}
		id, err := service.Init(c.Dir)
		require.NoError(t, err)
		c.Peers = []string{string(id) + "@127.0.0.1:0"}
		return c
	}
	stored, restored := alone("stored"), alone("restored")
	var backup bytes.Buffer
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		old, err := service.Open(ctx, s, stored, values{service.NewMap[string, entry]()})
		require.NoError(t, err)
		_, err = old.Propose(ctx, command{Key: "ada", Value: "1815"})
		require.NoError(t, err)
		_, err = old.Backup(ctx, &backup)
		require.NoError(t, err)
		return old.Close(ctx)
	}))

	restored.Restore = &backup
	for _, c := range []service.Config{stored, restored} {
		require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			ctx, cancel := context.WithTimeout(ctx, time.Minute)
			defer cancel()
			m, err := openMember(ctx, s, c)
			require.NoError(t, err)
			require.NoError(t, stm.Await(ctx, func(tx *stm.Tx) bool { return m.Status(tx).Version == 1 }))
			e, err := m.get(ctx, "ada")
			require.NoError(t, err)
			require.Equal(t, entry{"1815", 1}, e)
			return m.Close(ctx)
		}))
	}
}
