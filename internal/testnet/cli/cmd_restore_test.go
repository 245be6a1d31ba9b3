package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/store"
)

func TestBackupOfALogOrADAGRestores(t *testing.T) {
	for _, protocol := range []string{"zab", "mysticeti"} {
		folders := unnamedFolders(t, 1) // so only the checkpoint names the protocol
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
		restore := []string{"store", "restore", "--home", saved, "--from", filepath.Join(saved, checkpointFile), "--unsafe-allow-old", "--era", "1"}
		status, _, stderr = command(t.Context(), restore...)
		require.Zero(t, status, stderr)

		failsEarly(t, "add --replace", restore...)
		status, _, stderr = command(t.Context(), append(restore, "--replace")...)
		require.Zero(t, status, stderr)
		require.DirExists(t, folder.StoreDir(saved)+".old-1")
	}
}

func TestAdviceFitsEachProtocol(t *testing.T) {
	folders := unnamedFolders(t, 1)
	require.NoError(t, os.Remove(folder.StoreDir(folders[0])))
	for _, e := range cointest.App().Protocols {
		require.NoError(t, home.RecordConsensus(folders[0], e.Name))
		failsEarly(t, "--node <URL of a running member>", "node", "--home", folders[0])
	}
}

func TestAdviceFitsTheLedgersOwnProtocols(t *testing.T) {
	folders := unnamedFolders(t, 1)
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

func TestOnlyAKeyThatCanVoteNeedsItsStore(t *testing.T) {
	for flags, canVote := range map[string]bool{"mysticeti": false, "zab --epoch-slots 10": false, "mysticeti --epoch-slots 10": true} {
		dir, _ := initFolders(t, 1, strings.Fields("--full-nodes 1 --p2p-port 7600 --http-port 7700 --consensus "+flags)...) // nothing listens
		for i, refused := range []bool{true, canVote} {
			nodeDir := filepath.Join(dir, home.NodeName(i))
			require.NoError(t, os.WriteFile(folder.GuardFile(nodeDir), []byte("5\n"), 0o644))
			_, err := (&program{app: cointest.App()}).loadNode(t.Context(), nodeOptions{home: nodeDir})
			if refused {
				require.ErrorIs(t, err, recovery.ErrStale, flags)
			} else {
				require.NoError(t, err, flags)
			}
		}
	}
}

func TestBadTrustFlagsAreRefused(t *testing.T) {
	_, folders := initFolders(t, 1)
	failsEarly(t, "want a block's hash", "node", "--home", folders[0], "--join-block", "abc")
	failsEarly(t, "the URL of a running node", "node", "--home", folders[0], "--join-block", closedPort(t))
	failsEarly(t, "want 0 or more", "node", "--home", folders[0], "--trust-period", "-1s")
}

func TestDivergedReplicaIsToldToRestore(t *testing.T) {
	err := folder.WithWayOut(host.ErrDiverged, &app.App{Name: "names"}, folder.Place{Home: "node3"})
	require.ErrorContains(t, err, "names store restore --home node3 --replace --node")
}
