package cli

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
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
