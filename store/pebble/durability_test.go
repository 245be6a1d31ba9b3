package pebble

import (
	"context"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/storetest"
)

func TestDurability(t *testing.T) {
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		openOn := func(disk vfs.FS) store.Store {
			db, err := Open(s, home, Config{fs: disk})
			require.NoError(t, err)
			return db
		}
		storetest.CheckDurability(ctx, t, func(testing.TB) (store.Store, func() store.Store) {
			disk := vfs.NewCrashableMem()
			return openOn(disk), func() store.Store { return openOn(disk.CrashClone(vfs.CrashCloneCfg{})) }
		})
		return nil
	}))
}

func TestEveryKindOfSyncReachesTheDisk(t *testing.T) {
	for _, name := range []string{logName(1), "000001.sst"} {
		for kind, sync := range map[string]func(vfs.FS, vfs.File) error{
			"Sync":     func(_ vfs.FS, f vfs.File) error { return f.Sync() },
			"SyncData": func(_ vfs.FS, f vfs.File) error { return f.SyncData() },
			"syncFile": func(disk vfs.FS, _ vfs.File) error { return syncFile(disk, disk.PathJoin(home, name)) },
			"SyncTo": func(_ vfs.FS, f vfs.File) error {
				full, err := f.SyncTo(4)
				if err != nil || full {
					return err
				}
				return f.Sync() // only a full sync promises anything
			},
		} {
			disk := crashable(t, nil)
			fuse := newFuse(disk, home, nil)
			f, err := fuse.Create(disk.PathJoin(home, name), vfs.WriteCategoryUnspecified)
			require.NoError(t, err)
			require.NoError(t, syncDir(fuse, home))
			_, err = f.Write([]byte("data"))
			require.NoError(t, err)
			require.Empty(t, files(t, disk.CrashClone(vfs.CrashCloneCfg{}))[name])
			require.NoError(t, sync(fuse, f))
			require.Equal(t, "data", files(t, disk.CrashClone(vfs.CrashCloneCfg{}))[name], "%s of %s", kind, name)
			require.NoError(t, f.Close())
		}
	}
}
