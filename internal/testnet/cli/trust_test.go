package cli

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
)

// initLate writes a network with stake whose genesis is older than its trust period.
func initLate(t *testing.T, flags ...string) (dir string, folders []string) {
	dir, folders = initFolders(t, 1, append([]string{"--consensus", "tendermint", "--epoch-slots", "4", "--trust-period", "336h"}, flags...)...)
	_, err := home.Reset(dir, folders, time.Now().AddDate(0, -1, 0), func(string) error { return nil })
	require.NoError(t, err)
	return dir, folders
}

func TestLightNeedsTheValidatorsOfAnOldChainOnce(t *testing.T) {
	t.Parallel()
	dir, folders := initLate(t)
	node := spawn(t, folders[0])
	statusAbove(t, node, 1)
	hashOfSet := func() string { return strings.Fields(mustRun(t, "validators", "--node", node.ready.HTTP))[3] }
	founders := hashOfSet()
	send(t, dir, node, "alice", "node0", 500)
	mustRun(t, "tx", "bond", "--home", dir, "--node", node.ready.HTTP, "--from", "node0", "--amount", "100", "--wait")
	waitFor(t, node.ready.HTTP, func(api.Status) bool { return hashOfSet() != founders })
	set := hashOfSet()
	send(t, dir, node, "alice", "bob", 7) // that set has now signed a block

	light := []string{"light", "bob", "--home", dir, "--node", node.ready.HTTP, "--json"}
	mustFail(t, "give the hash of its set as --validators", light...)
	mustFail(t, "has signed none", append(light, "--validators", strings.Repeat("1", 64))...)
	require.NoFileExists(t, filepath.Join(dir, trustFile))
	mustRun(t, append(light, "--validators", set)...)
	got := decoded[verified](t, mustRun(t, light...))
	require.EqualValues(t, 1_000_007, got.Account.Balance)
	require.Positive(t, got.Changes)
	old := decoded[verified](t, mustRun(t, "light", "--home", dir, "--node", node.ready.HTTP, "--json", "--height", "1"))
	require.EqualValues(t, 1, old.Height)

	g, err := home.ReadGenesis(dir)
	require.NoError(t, err)
	saved := readTrust(dir, g)
	older := saved
	older.Slot--
	require.NoError(t, saveTrust(dir, g, older))
	require.Equal(t, saved, readTrust(dir, g))
	g.Start = g.Start.Add(time.Second)
	require.Zero(t, readTrust(dir, g).Slot, "it is of another network")

	require.NoError(t, os.WriteFile(filepath.Join(dir, trustFile), []byte("damaged"), 0o644))
	mustFail(t, "--validators", light...)

	config := filepath.Join(folders[0], home.ConfigFile)
	require.NoError(t, os.WriteFile(config, []byte(strings.Replace(fileText(t, config), "336h0m0s", "1ns", 1)), 0o600))
	mustFail(t, "its hash is too old", append(light, "--validators", set)...)
}

func TestAddNodePinsOnlyOnAnOldChain(t *testing.T) {
	t.Parallel()
	young, _ := initFolders(t, 1, "--consensus", "tendermint", "--epoch-slots", "4", "--trust-period", "336h")
	require.NotContains(t, mustRun(t, "add-node", "--home", young), "--join-block")

	for target, pin := range map[string]string{Compose: "http://node0:7700", Kubernetes: "http://synod-node0-0.synod:7700"} {
		dir := t.TempDir()
		mustRun(t, "init", "--out", dir, "--nodes", "2", "--deploy", target, "--name", "synod", "--consensus", "tendermint", "--epoch-slots", "4", "--trust-period", "1ns")
		_, err := home.Reset(dir, []string{filepath.Join(dir, "node0"), filepath.Join(dir, "node1")}, time.Now().Add(-time.Hour), func(string) error { return nil })
		require.NoError(t, err)
		mustRun(t, "add-node", "--home", dir)
		text := fileText(t, filepath.Join(dir, target+".yaml"))
		require.Contains(t, text, `"--join-block", "`+pin+`"]`)
		require.Equal(t, 1, strings.Count(text, "--join-block"))
	}
}

func TestArchiveOfAnOldChainReplaysToItsPin(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, folders := initLate(t)
	validator := spawn(t, folders[0])
	height := statusAbove(t, validator, 3).Height
	made := decoded[added](t, mustRun(t, "add-node", "--home", dir, "--listen", home.Loopback("tcp", 0), "--http", "127.0.0.1:0", "--json"))
	require.Contains(t, made.Command, "--join-block "+validator.ready.HTTP)

	archive := spawn(t, made.Home, "--join=false")
	mustFail(t, "--join-block", "ready", "--node", archive.ready.HTTP)
	archive.end(t, syscall.SIGTERM)
	pinned := []string{"--join=false", "--join-block", validator.ready.HTTP}
	archive = spawn(t, made.Home, pinned...)
	require.LessOrEqual(t, statusAbove(t, archive, height).Oldest, uint64(1))

	archive.end(t, syscall.SIGTERM)
	validator.end(t, syscall.SIGTERM)
	require.Contains(t, spawn(t, made.Home, pinned...).stderr.String(), "asks again if it needs a pin")
}
