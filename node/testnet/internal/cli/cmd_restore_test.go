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

func TestRestoreRefusesAProtocolBeforeItWrites(t *testing.T) {
	for protocol, remedy := range map[string]string{"zab": "--unsafe-allow-old for each", "mysticeti": "a copy of all their folders"} {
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
		restore := []string{"store", "restore", "--home", saved, "--from", filepath.Join(saved, checkpointFile)}
		if protocol == "mysticeti" {
			require.Contains(t, stderr, "cannot be restored")
			restore = append(restore, "--unsafe-allow-old")
		}
		failsEarly(t, remedy, restore...)
		require.NoDirExists(t, folder.StoreDir(saved))
		if protocol == "zab" {
			status, _, stderr = command(t.Context(), append(restore, "--unsafe-allow-old")...)
			require.Zero(t, status, stderr)
		}
	}
}

func TestAdviceFitsEachProtocol(t *testing.T) {
	_, folders := initFolders(t, 1)
	require.NoError(t, os.Remove(folder.StoreDir(folders[0])))
	for _, e := range cointest.App().Protocols {
		require.NoError(t, home.RecordConsensus(folders[0], e.Name))
		want := "--node <URL of a running member>"
		if err := folder.CheckRestorable(e.Name, e.Traits, false); err != nil {
			want = err.Error()
		}
		failsEarly(t, want, "node", "--home", folders[0])
	}
}

func TestAdviceFitsTheLedgersOwnProtocols(t *testing.T) {
	_, folders := initFolders(t, 1)
	a := cointest.App()
	for _, e := range a.Protocols {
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
