package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/home"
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

func TestBackupSaysThatItLeavesOutJournals(t *testing.T) {
	dir, folders := initFolders(t, 1)
	warnings := func(from string) int {
		status, _, stderr := command(t.Context(), "backup", "--home", from, "--out", filepath.Join(t.TempDir(), "saved"))
		require.Zero(t, status, stderr)
		return strings.Count(stderr, home.JournalFolder+", so its keys would make each payment")
	}
	require.Zero(t, warnings(dir))
	for _, wallet := range []string{dir, folders[0]} {
		_, err := home.MakeJournal(wallet)
		require.NoError(t, err)
		require.Equal(t, 1, warnings(wallet))
	}
	require.Equal(t, 2, warnings(dir))
}

func TestBackupsHoldAllKeysOfAnOperator(t *testing.T) {
	_, folders := initFolders(t, 1)
	nodeDir := filepath.Join(t.TempDir(), "validator")
	vault := t.TempDir()
	require.NoError(t, os.Rename(folders[0], nodeDir))
	require.NoError(t, os.Rename(filepath.Join(nodeDir, home.LeaderFile), filepath.Join(vault, home.LeaderFile)))
	require.NoError(t, os.Link(filepath.Join(nodeDir, home.GenesisFile), filepath.Join(vault, home.GenesisFile)))
	config := strings.Replace(fileText(t, nodeDir, home.ConfigFile), "{", `{"signer": "/signer.sock",`, 1)
	require.NoError(t, os.WriteFile(filepath.Join(nodeDir, home.ConfigFile), []byte(config), 0o644))
	mustRun(t, "keys", "new", "owner", "--home", nodeDir)

	for from, key := range map[string]string{nodeDir: home.AccountFile("", "owner"), vault: home.LeaderFile} {
		saved := filepath.Join(t.TempDir(), "saved")
		status, _, stderr := command(t.Context(), "backup", "--home", from, "--out", saved)
		require.Zero(t, status, stderr)
		require.Equal(t, fileText(t, from, key), fileText(t, saved, key))
		require.Equal(t, from == nodeDir, strings.Contains(stderr, "a signer holds its validator key"), stderr)
	}
}

// Compose must not find its file in a backup, and a project's .gitignore must match the one that holds keys.
func TestBackupHoldsTheDeploymentFile(t *testing.T) {
	for target, name := range map[string]string{Compose: "compose.yaml.saved", Kubernetes: "kubernetes.yaml"} {
		dir, _ := initFolders(t, 1, "--deploy", target)
		file := target + ".yaml"
		for _, text := range []string{fileText(t, dir, file) + "# my edit\n", "services: {{ no YAML"} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
			saved := filepath.Join(t.TempDir(), "saved")
			mustRun(t, "backup", "--home", dir, "--out", saved)
			require.Equal(t, text, fileText(t, saved, name))
			require.NoFileExists(t, filepath.Join(saved, "compose.yaml"))
		}
	}
}

func TestBackupNamesTheNodesThatItLacks(t *testing.T) {
	backUp := func(dir string) (stdout, stderr string) {
		status, stdout, stderr := command(t.Context(), "backup", "--home", dir, "--out", filepath.Join(t.TempDir(), "saved"))
		require.Zero(t, status, stderr)
		return stdout, stderr
	}
	composed, _ := initFolders(t, 2, "--deploy", Compose)
	mustRun(t, "add-node", "--home", composed)
	plain, _ := initFolders(t, 2)
	for dir, moved := range map[string]string{composed: "node2", plain: "node1"} {
		t.Setenv("SYNOD_OUTPUT", "")
		_, warnings := backUp(dir)
		require.Empty(t, warnings)

		require.NoError(t, os.RemoveAll(filepath.Join(dir, moved)))
		piped, warnings := backUp(dir)
		require.Contains(t, warnings, "lacks the keys and the store of "+moved+", for")
		require.Contains(t, piped, "is complete. It holds private keys.\n", "scripts wait for this line")

		t.Setenv("SYNOD_OUTPUT", "terminal")
		page, _ := backUp(dir)
		require.Contains(t, page, "The backup lacks "+moved+".")
	}
	require.NoError(t, os.RemoveAll(filepath.Join(plain, "node0")))
	_, warnings := backUp(plain)
	require.Empty(t, warnings, "a wallet has no nodes")
}
