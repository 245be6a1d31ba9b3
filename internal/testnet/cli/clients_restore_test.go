package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/home"
)

func TestClientCommandsAfterARestore(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, folders := initFolders(t, 1, "--consensus", "tendermint")
	stale := spawn(t, folders[0])
	statusAbove(t, stale, 1)
	saved := filepath.Join(t.TempDir(), "saved")
	mustRun(t, "backup", "--home", folders[0], "--out", saved)
	lost := send(t, dir, stale, "alice", "bob", 7)
	mustRun(t, "store", "restore", "--home", saved, "--from", filepath.Join(saved, checkpointFile), "--unsafe-allow-old", "--era", "1")
	restored := spawn(t, saved, "--listen", home.Loopback("tcp", 0), "--http", "127.0.0.1:0")

	history := filepath.Join(dir, "accounts", "alice"+home.HistorySuffix)
	elsewhere := strings.ReplaceAll(fileText(t, history), statusAbove(t, stale, 1).PeerID, "another node")
	require.NoError(t, os.WriteFile(history, []byte(elsewhere), 0o600))
	require.Equal(t, lost.Nonce, send(t, dir, restored, "alice", "bob", 7).Nonce)

	light := []string{"light", "--home", dir, "--json", "--node"}
	newest := decoded[verified](t, mustRun(t, append(light, restored.ready.HTTP)...))
	pin := fmt.Sprintf("--pin=%d:%v", newest.Height, newest.Hash)
	statusAbove(t, stale, newest.Height)
	for _, height := range []string{"--height=0", "--height=1"} {
		mustRun(t, append(light, restored.ready.HTTP, pin, height)...)
		mustFail(t, "missed a restore", append(light, stale.ready.HTTP, pin, height)...)
	}
	mustFail(t, "want HEIGHT:HASH", append(light, restored.ready.HTTP, "--pin", newest.Hash.String())...)
}
