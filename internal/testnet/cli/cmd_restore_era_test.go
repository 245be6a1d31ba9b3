package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/internal/testnet/folder"
)

func TestRestoresOfAllMembersReuseNoEra(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	for _, protocol := range []string{"tendermint", "raft"} {
		t.Run(protocol, func(t *testing.T) { testRestoresReuseNoEra(t, protocol) })
	}
}

func testRestoresReuseNoEra(t *testing.T, protocol string) {
	dir, folders := initFolders(t, 1, "--consensus", protocol)
	saved := filepath.Join(t.TempDir(), "saved")
	mustRun(t, "up", "--data-dir", dir, "--until-block", "1")
	mustRun(t, "backup", "--home", folders[0], "--out", saved)
	_, known, err := process.UsedEra(t.Context(), folder.GuardFile(saved))
	require.NoError(t, err)
	require.False(t, known, "the guard file of a backup")

	restore := []string{"store", "restore", "--home", folders[0], "--from", filepath.Join(saved, checkpointFile), "--unsafe-allow-old", "--replace"}
	begins := func(era string) {
		status, _, stderr := command(t.Context(), restore...)
		require.Zero(t, status, stderr)
		require.Contains(t, stderr, "begins era "+era)
	}
	begins("1")
	begins("1") // the node has not run in it
	mustRun(t, "up", "--data-dir", dir, "--until-block", "3")
	mustFail(t, "has already run in era 1", append(restore, "--era", "1")...)
	mustRun(t, "up", "--data-dir", dir, "--until-block", "4") // the refusal has left the store alone
	mustFail(t, "has already run in era 1", restore...)
	mustRun(t, append(restore, "--era", "2")...)
}

func TestRestoreOfALogFromANodeBeginsAnEra(t *testing.T) {
	t.Parallel()
	dir, folders := initFolders(t, 2, "--consensus", "raft")
	mustRun(t, "up", "--data-dir", dir, "--until-block", "1")
	survivor := spawn(t, folders[0])
	restore := []string{"store", "restore", "--home", folders[1], "--node", survivor.ready.HTTP, "--unsafe-allow-old", "--replace"}
	status, _, stderr := command(t.Context(), restore...)
	require.Zero(t, status, stderr)
	require.Contains(t, stderr, "begins era 1")

	require.NoError(t, os.Remove(folder.GuardFile(folders[1])))
	mustFail(t, "repeat this command with --era", restore...)
}
