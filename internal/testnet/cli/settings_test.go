package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/replica"
	"github.com/synodkit/synod/internal/testnet/up"
	"github.com/synodkit/synod/node/testnet/spec"
)

// withSetting returns a configuration with one more entry, on line 2.
func withSetting(config, entry string) []byte {
	return []byte(strings.Replace(config, "{", "{\n"+entry+",", 1))
}

func TestUpReportsABadConfiguration(t *testing.T) {
	dir, folders := initFolders(t, 2)
	path := filepath.Join(folders[1], home.ConfigFile)
	good := fileText(t, path)
	for field, bad := range map[string][]byte{
		"retian":            withSetting(good, `"retian": 5`),
		"retain":            withSetting(good, `"retain": -5`),
		"consensus_timeout": withSetting(good, `"consensus_timeout": 500`),
		"transport":         []byte(strings.Replace(good, `"tcp"`, `"udp"`, 1)),
	} {
		require.NoError(t, os.WriteFile(path, bad, 0o600))
		status, _, stderr := command(t.Context(), "up", "--data-dir", dir, "--until-block", "1", "--dashboard-port", "0")
		require.Equal(t, 1, status, field)
		for _, want := range []string{path, field, "line "} {
			require.Contains(t, stderr, want)
		}
	}
}

func TestUpKeepsTheTransportOfItsDirectory(t *testing.T) {
	dir, _ := initFolders(t, 1, "--slot", "1h", "--transport", "quic")
	whileUp(t, func(banner string) { require.Contains(t, banner, "/quic-v1/") }, "--data-dir", dir)
}

func TestTuningIsCheckedBeforeAnythingIsWritten(t *testing.T) {
	network, _ := initFolders(t, 1, "--consensus", "gasper")
	for want, args := range map[string][]string{
		"--depth 51726: want at most 51725":              {"--depth", "51726"},
		"--rules 9: the newest version of the rules of ": {"--rules", "9"},
		"--snapshot-every 1048577: want at most 1048576": {"--snapshot-every", "1048577"},
		"--block-bytes-max 5: want 1024 to 1032192":      {"--block-bytes-max", "5"},
		"--block-interval 5s: want at most the slot of ": {"--block-interval", "5s"},
	} {
		dir := filepath.Join(t.TempDir(), "net")
		for _, first := range [][]string{
			{"init", "--consensus", "gasper", "--out", dir}, {"up", "--consensus", "gasper", "--data-dir", dir}, {"add-node", "--home", network},
		} {
			status, _, stderr := command(t.Context(), append(first, args...)...)
			require.Equal(t, 1, status, want)
			require.Contains(t, stderr, want)
			require.NoDirExists(t, dir)
			require.NoDirExists(t, filepath.Join(network, "node1"))
		}
	}
	whileUp(t, func(string) {}, "--nodes", "1", "--slot", "1h", "--depth", "51725", "--snapshot-every", "1048576")
}

func TestRetainNeedsALedgerThatSavesItsState(t *testing.T) {
	ledger := core.Spec()
	open := ledger.Open
	ledger.Open = func(ctx context.Context, n spec.Node) (core.Config, error) {
		cfg, err := open(ctx, n)
		cfg.Encode, cfg.States = nil, nil
		return cfg, err
	}
	a, err := app.New(ledger)
	require.NoError(t, err)
	network, _ := initFolders(t, 1)
	dir := filepath.Join(t.TempDir(), "net")
	for _, args := range [][]string{{"init", "--out", dir}, {"up", "--data-dir", dir}, {"add-node", "--home", network}} {
		err := Run(t.Context(), a, onAnyPorts(append(args, "--retain", "10")), io.Discard, io.Discard)
		require.ErrorContains(t, err, "--retain 10: want 0, because this ledger cannot save a state")
		require.NoDirExists(t, dir)
		require.NoDirExists(t, filepath.Join(network, "node1"))
	}
}

func TestAFlagOfZeroOverridesTheFile(t *testing.T) {
	t.Parallel()
	dir, folders := initFolders(t, 1, "--slot", "20ms", "--retain", "10", "--snapshot-every", "4")
	path := filepath.Join(folders[0], home.ConfigFile)
	require.NoError(t, os.WriteFile(path, withSetting(fileText(t, path), `"depth": 4000000000`), 0o600))
	mustFail(t, path+": depth: 4000000000: want at most 51725 (line 2)", "up", "--data-dir", dir)
	mustFail(t, `want at most 51725 (without the flag, the value is "depth" in config.json)`, "node", "--home", folders[0])
	for _, inChild := range []string{"--processes=false", "--processes"} {
		mustRun(t, "up", "--data-dir", dir, "--depth", "0", "--until-block", "1", "--dashboard-port", "0", inChild)
	}

	mustRun(t, "add-node", "--home", dir, "--depth", "0", "--retain", "0")
	c, err := home.ReadConfig(filepath.Join(dir, "node1"))
	require.NoError(t, err)
	require.Equal(t, home.Tuning{SnapshotEvery: 4}, c.Tuning)
}

func TestPublicUploadReachesTheReplica(t *testing.T) {
	var settings up.Settings
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	(&program{app: cointest.App()}).settingsFlags(flags, &settings)
	require.NoError(t, flags.Parse([]string{"--public-upload=5000"}))
	require.Equal(t, 5000, settings.Apply(replica.Config{}).PublicUpload)
}
