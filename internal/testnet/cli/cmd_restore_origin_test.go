package cli

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
)

func TestOperatorSeesWhatIsRestored(t *testing.T) {
	t.Parallel()
	dir, folders := initFolders(t, 1, "--consensus", "raft")
	saved := filepath.Join(t.TempDir(), "saved")
	mustRun(t, "up", "--data-dir", dir, "--until-block", "2")
	written := mustRun(t, "store", "checkpoint", "--home", folders[0], "--out", saved)
	var last app.LastBlock
	require.NoError(t, json.Unmarshal([]byte(mustRun(t, "store", "verify", "--from", saved, "--json")), &last))
	genesis, err := home.ReadGenesis(dir)
	require.NoError(t, err)
	require.GreaterOrEqual(t, last.Height, uint64(2))
	require.WithinDuration(t, genesis.SlotStart(chain.Slot(last.Slot)), last.Time, 0)
	require.Contains(t, written, last.String())

	restored := mustRun(t, "store", "restore", "--home", folders[0], "--from", saved, "--unsafe-allow-old", "--replace", "--era", "7")
	require.Contains(t, restored, last.String())
	status := statusAbove(t, spawn(t, folders[0]), last.Height)
	require.Equal(t, api.Origin{Era: 7, Height: last.Height, Hash: last.Hash}, status.Public().Origin)
}

// The survivor keeps its store. It must show no origin, since wallets take all blocks above one for lost.
func TestNodeThatFollowsARestoreShowsItsEra(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, folders := initFolders(t, 2, "--consensus", "raft")
	saved := filepath.Join(t.TempDir(), "saved")
	mustRun(t, "up", "--data-dir", dir, "--until-block", "2")
	var last app.LastBlock
	require.NoError(t, json.Unmarshal([]byte(mustRun(t, "store", "checkpoint", "--home", folders[0], "--out", saved, "--json")), &last))
	mustRun(t, "store", "restore", "--home", folders[1], "--from", saved, "--unsafe-allow-old", "--replace", "--era", "7")
	survivor := spawn(t, folders[0])
	spawn(t, folders[1])
	statusAbove(t, survivor, last.Height+5)
	var status api.Status
	require.NoError(t, json.Unmarshal([]byte(mustRun(t, "status", "--node", survivor.ready.HTTP, "--json")), &status))
	require.EqualValues(t, 7, status.Era)
	require.Zero(t, status.Origin)
}
