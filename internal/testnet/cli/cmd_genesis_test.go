package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testport"
)

// prepared returns the folders of operators with these weights, and their public files.
func prepared(t *testing.T, weights ...string) (dirs, files []string) {
	port := testport.Reserve(t, len(weights))
	for i, weight := range weights {
		dir := t.TempDir()
		mustRun(t, "genesis", "prepare", "--home", dir, "--address", home.Loopback("tcp", port+i), "--weight", weight)
		dirs, files = append(dirs, dir), append(files, filepath.Join(dir, home.ValidatorFile))
	}
	return dirs, files
}

func assembling(out string, more ...string) []string {
	return append([]string{"genesis", "assemble", "--out", out, "--consensus", "tendermint", "--slot", "50ms"}, more...)
}

// Two of four validators are a quorum only by their weights, also after the ledger has elected them.
func TestIndependentOperatorsStartANetwork(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dirs, files := prepared(t, "30", "1", "20", "1")
	out := t.TempDir()
	mustRun(t, assembling(out, append(files, "--epoch-slots", "2")...)...)
	var url string
	for _, dir := range []string{dirs[0], dirs[2]} {
		mustRun(t, "genesis", "install", "--home", dir, "--from", out, "--http", "127.0.0.1:0")
		url = spawn(t, dir).ready.HTTP
	}
	waitFor(t, url, func(s api.Status) bool { return s.Height > 4 })
	require.EqualValues(t, 30_000, decoded[api.Validators](t, mustRun(t, "validators", "--node", url, "--json")).Validators[0].Weight)
	mustRun(t, "tx", "bond", "--home", dirs[2], "--node", url, "--from", "node2", "--amount", "5", "--wait")
	mustRun(t, "light", "--home", out, "--node", url)
}

func TestAddNodeToAnAssembledGenesis(t *testing.T) {
	_, files := prepared(t, "1", "1")
	out := t.TempDir()
	mustRun(t, assembling(out, append(files, "--depth", "7")...)...)
	require.NoError(t, os.WriteFile(filepath.Join(out, home.StateFile), nil, 0o644))
	n, err := home.LoadNode(decoded[added](t, mustRun(t, "add-node", "--home", out, "--json")).Home)
	require.NoError(t, err)
	require.Equal(t, "tendermint", n.Config.Consensus)
	require.EqualValues(t, 7, n.Config.Depth)
	require.Len(t, n.Config.Peers, 2)
	require.FileExists(t, filepath.Join(n.Dir, home.StateFile))
}

func TestGenesisMistakes(t *testing.T) {
	dirs, files := prepared(t, "2", "1", "1")
	out := filepath.Join(t.TempDir(), "genesis")
	original, err := os.ReadFile(files[0])
	require.NoError(t, err)
	edited := func(pattern, with string) string {
		return scenarioFile(t, regexp.MustCompile(pattern).ReplaceAllString(string(original), with))
	}
	for want, args := range map[string][]string{
		"0 files":                          nil,
		"has it too (line 2)":              {files[0], files[0]},
		"weight: want 1 or more (line 3)":  {edited(`: 2,`, ": 0,")},
		"their sum at most":                {edited(`: 2,`, ": 18446744073709551615,")},
		"is no public key":                 {edited(`"key": "..`, `"key": "`)},
		"that the others dial":             {edited(`127\.0\.0\.1`, "0.0.0.0")},
		"the transport is quic":            {files[1], edited(`tcp/\d+`, "udp/1/quic-v1")},
		"raft treats all validators alike": {files[0], files[1], "--consensus", "raft"},
	} {
		mustFail(t, want, assembling(out, args...)...)
		require.NoDirExists(t, out)
	}
	args := assembling(out, edited(`: 2,`, ": 1,"), files[1], "--start-time", "2030-01-31T12:00:00Z")
	require.Equal(t, mustRun(t, args...), mustRun(t, args...), "the genesis is reproducible")
	mustFail(t, "weight: 2, but the genesis gives this key 1", "genesis", "install", "--home", dirs[0], "--from", out)
	mustFail(t, "the genesis does not list it", "genesis", "install", "--home", dirs[2], "--from", out)
}

func TestInstallRefusesASignerThatTheProtocolCannotUse(t *testing.T) {
	for _, protocol := range []string{"praos", "grandpa", "algorand", "tendermint"} {
		dirs, files := prepared(t, "1")
		out := t.TempDir()
		mustRun(t, assembling(out, files[0], "--consensus", protocol)...)
		install := []string{"genesis", "install", "--home", dirs[0], "--from", out}
		withSigner := append(install, "--signer", "/signer.sock")
		if protocol == "tendermint" {
			mustRun(t, withSigner...)
			continue
		}
		failsEarly(t, "cannot use an external signer", withSigner...)
		mustRun(t, install...)
	}
}

// The operator follows the advice, also after the key has gone to a signer.
func TestFolderOfADraftGenesisNamesItsRepair(t *testing.T) {
	dirs, files := prepared(t, "1")
	dir := dirs[0]
	draft := t.TempDir()
	final := t.TempDir()
	mustRun(t, assembling(draft, files[0], "--start-time", "2030-01-01T00:00:00Z")...)
	mustRun(t, assembling(final, files[0], "--start-time", "2030-01-02T00:00:00Z")...)
	for range 2 {
		mustRun(t, "genesis", "install", "--home", dir, "--from", draft, "--signer", "/signer.sock")
	}
	require.NoError(t, os.Remove(filepath.Join(dir, home.LeaderFile)))

	config := filepath.Join(dir, home.ConfigFile)
	advice := failsEarly(t, "the field genesis of "+config, "genesis", "install", "--home", dir, "--from", final)
	require.NotContains(t, advice, home.StateFile)
	state := filepath.Join(final, home.StateFile)
	require.NoError(t, os.WriteFile(state, nil, 0o644))
	failsEarly(t, "copy "+state, "genesis", "install", "--home", dir, "--from", final)

	hashes := regexp.MustCompile(`[0-9a-f]{64}`).FindAllString(advice, -1)
	require.Len(t, hashes, 2)
	require.NoError(t, os.WriteFile(filepath.Join(dir, home.GenesisFile), []byte(fileText(t, final, home.GenesisFile)), 0o644))
	require.NoError(t, os.WriteFile(config, []byte(strings.Replace(fileText(t, config), hashes[0], hashes[1], 1)), 0o644))
	_, err := home.LoadNode(dir)
	require.NoError(t, err)
}

func TestAddNodeWarnsOfKeysInAPublicDirectory(t *testing.T) {
	_, files := prepared(t, "1")
	public := t.TempDir()
	mustRun(t, assembling(public, files...)...)
	private, _ := initFolders(t, 1)
	for _, dir := range []string{public, public, private} {
		status, _, stderr := command(t.Context(), "add-node", "--home", dir)
		require.Zero(t, status, stderr)
		require.Equal(t, dir == public, strings.Contains(stderr, "private keys"), stderr)
	}
}

func TestWalletKnowsTheValidatorsOfItsGenesis(t *testing.T) {
	dirs, files := prepared(t, "1", "1")
	wallet := t.TempDir()
	mustRun(t, assembling(wallet, files...)...)
	mustRun(t, "keys", "new", "owner", "--home", wallet)
	key, err := home.ReadKey(filepath.Join(dirs[1], home.LeaderFile))
	require.NoError(t, err)
	signing := func(to string) []string {
		return []string{"tx", "sign", "--home", wallet, "--from", "owner", "--amount", "1", "--nonce", "0", "--to", to}
	}
	require.Equal(t, mustRun(t, signing(cointest.App().Address(key.Public()))...), mustRun(t, signing("node1")...))
	failsEarly(t, "neither an address nor the name", signing("node2")...)
}
