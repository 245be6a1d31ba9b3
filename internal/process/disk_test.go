package process

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

type (
	withDir     struct{ store.Store }
	withFailed  struct{ store.Store }
	withSpace   struct{ store.Store }
	withReclaim struct{ store.Store }
)

func (withDir) Dir() string                                  { return "db" }
func (withFailed) Failed(*stm.Tx) error                      { return nil }
func (withSpace) DiskSpace() (free, total uint64, err error) { return 1, 1, nil }
func (withReclaim) Reclaim(context.Context) error            { return nil }

func TestAStoreThatHidesItsDiskIsRefused(t *testing.T) {
	memory := store.NewMemory()
	for method, st := range map[string]store.Store{
		"Dir": withDir{memory}, "Failed": withFailed{memory}, "DiskSpace": withSpace{memory}, "Reclaim": withReclaim{memory},
	} {
		require.ErrorContains(t, CheckStore(st), "has the method "+method+",")
		require.ErrorContains(t, CheckStore(store.Under(st, "a/")), "has the method "+method+",")
	}
	located := storeIn{memory, "db"}
	require.NoError(t, CheckStore(memory))
	require.NoError(t, CheckStore(withDir{located}))
	require.ErrorContains(t, CheckStore(withFailed{located}), "returns no Failed")
}

// withOwnDir is a wrapper that names a directory by itself.
type withOwnDir struct {
	store.Store
	dir string
}

func (w withOwnDir) Dir() string { return w.dir }

func TestAWrapperWhoseGenerationFileWouldMoveIsRefused(t *testing.T) {
	parent := t.TempDir()
	t.Chdir(parent)
	require.NoError(t, os.Mkdir("db", 0o700))
	if err := os.Symlink("db", "link"); err != nil {
		t.Skip(err)
	}
	require.NoError(t, os.Symlink(".", "here"))
	located := storeIn{store.NewMemory(), filepath.Join(parent, "db")}
	for _, dir := range []string{located.dir, "db", "./db/", "here/db"} {
		require.NoError(t, CheckStore(withOwnDir{located, dir}), dir)
	}
	for _, dir := range []string{"link", parent, "elsewhere/db", ""} {
		require.ErrorContains(t, CheckStore(withOwnDir{located, dir}), "has the method Dir", dir)
	}
	require.NoError(t, CheckStore(withOwnDir{store.NewMemory(), ""}), "neither method names a directory")
}
