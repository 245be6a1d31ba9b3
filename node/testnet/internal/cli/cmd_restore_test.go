package cli

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/testnet/internal/folder"
	"github.com/synodkit/synod/store"
)

func TestBackupOfALogOrADAGRestores(t *testing.T) {
	for _, protocol := range []string{"zab", "mysticeti"} {
		_, folders := initFolders(t, 1) // its config.json names no protocol, and so only the checkpoint does
		nodeDir, saved := folders[0], filepath.Join(t.TempDir(), "saved")
		g, err := home.ReadGenesis(nodeDir)
		require.NoError(t, err)
		require.NoError(t, folder.WithStore(t.Context(), nodeDir, func(ctx context.Context, st store.Store) error {
			return (&node.Engine{Name: protocol}).InitStore(ctx, st, g)
		}))
		require.NoError(t, home.RecordConsensus(nodeDir, protocol))
		status, _, stderr := command(t.Context(), "backup", "--home", nodeDir, "--out", saved)
		require.Zero(t, status, stderr)
		require.Empty(t, stderr)
		restore := []string{"store", "restore", "--home", saved, "--from", filepath.Join(saved, checkpointFile), "--unsafe-allow-old"}
		status, _, stderr = command(t.Context(), restore...)
		require.Zero(t, status, stderr)

		failsEarly(t, "add --replace", restore...)
		status, _, stderr = command(t.Context(), append(restore, "--replace")...)
		require.Zero(t, status, stderr)
		require.DirExists(t, folder.StoreDir(saved)+".old-1")
	}
}

func TestAdviceFitsEachProtocol(t *testing.T) {
	_, folders := initFolders(t, 1)
	require.NoError(t, os.Remove(folder.StoreDir(folders[0])))
	for _, e := range cointest.App().Protocols {
		require.NoError(t, home.RecordConsensus(folders[0], e.Name))
		failsEarly(t, "--node <URL of a running member>", "node", "--home", folders[0])
	}
}

func TestAdviceFitsTheLedgersOwnProtocols(t *testing.T) {
	_, folders := initFolders(t, 1)
	a := cointest.App()
	for _, e := range a.Protocols {
		e.Traits.Recovers = false
		want := folder.CheckRestorable("own", e.Traits, false)
		if want == nil {
			continue
		}
		e.Name = "own"
		a.Protocols = catalog.Catalog{e}
		require.NoError(t, home.RecordConsensus(folders[0], e.Name))
		require.ErrorContains(t, folder.WithWayOut(node.ErrStoreLost, a, folder.Place{Home: folders[0]}), want.Error())
	}
	require.Len(t, a.Protocols, 1, "no protocol needs other advice")
}
