package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBackupRefusesAWrongDataDirectory(t *testing.T) {
	_, folders := initFolders(t, 1)
	nodeDir, parent, empty := folders[0], t.TempDir(), t.TempDir()
	refusedWith := func(want, data string) {
		failsEarly(t, want, "backup", "--home", nodeDir, "--data-dir", data, "--out", filepath.Join(parent, "saved"))
		made, err := os.ReadDir(parent)
		require.NoError(t, err)
		require.Empty(t, made)
	}
	typo := filepath.Join(parent, "typo")
	refusedWith("--data-dir: ", typo)
	ranWith(t, nodeDir, nodeDir, "2\n")
	refusedWith("last ran without --data-dir", typo)
	refusedWith("last ran without --data-dir", empty)
	emptyStore(t, nodeDir)
	refusedWith("has run before", empty)

	status, stdout, stderr := command(t.Context(), "backup", "--home", nodeDir, "--out", filepath.Join(parent, "saved"))
	require.Zero(t, status, stderr)
	require.Contains(t, stdout, "keys only")
	require.Contains(t, stderr, "warning: node0 has run before")
}
