package cli

import (
	"bufio"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/synodkit/synod/store/pebble"
)

// forbidWrites makes a process's writes to files fail, as a full disk does.
func forbidWrites(t *testing.T, cmd *exec.Cmd) {
	require.NoError(t, unix.Prlimit(cmd.Process.Pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: 1, Max: 1}, nil))
}

func TestASignerExitsWhenItsRecordFails(t *testing.T) {
	t.Parallel()
	_, folders := initFolders(t, 1, "--consensus", "tendermint")
	vault := moveKeyToVault(t, folders[0])
	signer := []string{os.Args[0], "signer", "--home", vault, "--exclusive"}
	cmd, stdout, stderr := startProgram(t, t.TempDir(), signer...)
	_, err := bufio.NewReader(stdout).ReadString('\n')
	require.NoError(t, err)
	statusAbove(t, spawn(t, folders[0]), 0)
	forbidWrites(t, cmd)
	require.EqualError(t, cmd.Wait(), "exit status 1")
	require.Regexp(t, "store: failed.*file too large", stderr.String())

	// The disk is still full at the restart.
	cmd, _, stderr = startProgram(t, t.TempDir(), append([]string{"sh", "-c", `ulimit -f 0; exec "$@"`, "sh"}, signer...)...)
	require.EqualError(t, cmd.Wait(), "exit status 1")
	require.Contains(t, stderr.String(), "file too large")
	require.NotContains(t, stderr.String(), "give an empty")
}

func TestOnlyALostRecordIsToBeReplaced(t *testing.T) {
	const advice = "give an empty, writable --state-dir"
	empty := t.TempDir()
	used := placeWithKeys(t, "a").Home + "/db"
	require.ErrorContains(t, withStateRemedy(pebble.ErrCorrupt, used), advice)
	require.ErrorContains(t, withStateRemedy(syscall.EROFS, empty), advice)
	require.Equal(t, syscall.EROFS, withStateRemedy(syscall.EROFS, used))
	require.Equal(t, syscall.ENOSPC, withStateRemedy(syscall.ENOSPC, empty))
}
