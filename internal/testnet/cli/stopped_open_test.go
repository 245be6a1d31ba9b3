package cli

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/folder"
)

func TestExportLeavesTheStoreUnchanged(t *testing.T) {
	t.Parallel()
	dir, folders := initFolders(t, 1, "--consensus", "tendermint")
	mustRun(t, "up", "--data-dir", dir, "--until-block", "2")
	before := folder.LastWritten(folders[0])
	mustRun(t, "store", "export", "--home", folders[0], "--out", filepath.Join(t.TempDir(), "state"))
	require.Equal(t, before, folder.LastWritten(folders[0]))
}
