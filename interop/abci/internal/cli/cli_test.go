package cli

import (
	"context"
	"encoding/base64"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/crypto/secp256k1"
	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/registry"
)

func execute(t *testing.T, c *cobra.Command, args ...string) error {
	c.SetArgs(args)
	c.SetOut(io.Discard)
	c.SetErr(io.Discard)
	return c.ExecuteContext(t.Context())
}

func TestInitRefusesBadFlagsAndWritesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	for flag, cause := range map[string]string{
		"--validators=0":   "--validators 0 and",
		"--full-nodes=-1":  "--full-nodes -1: want",
		"--full-nodes=100": "at most 100 together",
		"--port=0":         "--port 0: want",
		"--port=65526":     "want 1 to 65525",
		"--home=":          "want a new or empty directory",
		"--chain-id=":      "chain_id",
		"--consensus=raft": "tolerates only crashes",
	} {
		require.ErrorContains(t, execute(t, initCommand(builtin.Catalog()), "--home=net", flag), cause)
		require.NoDirExists(t, "net")
	}
	require.NoError(t, execute(t, initCommand(builtin.Catalog()), "--home=net"))
	require.ErrorContains(t, execute(t, initCommand(builtin.Catalog()), "--home=net"), "want a new or empty directory")
	require.FileExists(t, filepath.Join("net", "node0", keyFile))
}

// newHome returns the directory of a network, and that of its only node.
func newHome(t *testing.T) (network, node string) {
	network = t.TempDir()
	require.NoError(t, execute(t, initCommand(builtin.Catalog()), "--home", network))
	return network, filepath.Join(network, "node0")
}

func TestUpRefusesBadFlags(t *testing.T) {
	network, _ := newHome(t)
	missing := "--binary=" + filepath.Join(network, "missing")
	up := func(args ...string) error {
		return execute(t, upCommand(builtin.Catalog()), append([]string{"--home", network}, args...)...)
	}
	require.ErrorIs(t, up(missing, "--consensus=tendermint", "--", "--retain=5"), fs.ErrNotExist)
	require.ErrorContains(t, up(), "--binary is missing")
	require.ErrorContains(t, up(missing, "stray"), `argument "stray"`)
	require.ErrorContains(t, up(missing, "--consensus=jolteon"), "runs tendermint")
}

func TestTimeoutMaxMustCoverTheTimeout(t *testing.T) {
	_, home := newHome(t)
	err := execute(t, startCommand(builtin.Catalog()), "--home", home, "--listen=/ip4/127.0.0.1/tcp/0", "--rpc=127.0.0.1:0", "--timeout-max=1s")
	require.ErrorContains(t, err, "(--timeout-max) is 1s, want 0 or at least the 2s of Timeout")
}

func TestRollbackRefusesAnUnsuitableHome(t *testing.T) {
	_, home := newHome(t)
	rollBack := func() error {
		return execute(t, rollbackCommand(), "--home", home, "--binary", filepath.Join(home, "missing"))
	}
	require.ErrorContains(t, rollBack(), "there is no store")
	require.NoDirExists(t, filepath.Join(home, storeDir))
	require.NoError(t, createFile(filepath.Join(home, cometFile), []byte(`db_backend = "rocksdb"`)))
	require.ErrorContains(t, rollBack(), `db_backend is "rocksdb"`)
}

func TestMalformedKeysAreRefused(t *testing.T) {
	_, home := newHome(t)
	load := func(trusted int) error {
		o := startOptions{home: home, trust: []string{base64.StdEncoding.EncodeToString(make([]byte, trusted))}}
		return o.load(builtin.Catalog(), false)
	}
	require.NoError(t, load(32))
	require.ErrorContains(t, load(33), "want 32 bytes in base64")
	for _, test := range []struct {
		key   crypto.PrivKey
		cause string
	}{
		{nil, "want a priv_key of 64 bytes"},
		{make(ed25519.PrivKey, 63), "want a priv_key of 64 bytes"},
		{make(secp256k1.PrivKey, 32), "key type secp256k1"},
	} {
		require.NoError(t, os.Remove(filepath.Join(home, keyFile)))
		require.NoError(t, createJSON(filepath.Join(home, keyFile), storedKey{Private: test.key}))
		require.ErrorContains(t, load(32), test.cause)
	}
}

func TestKeyGetsNoSecondStoreWithoutVoteFrom(t *testing.T) {
	o := sdkHome(t)
	require.NoError(t, createFile(filepath.Join(o.home, startedFile), nil))
	open := func() error {
		return registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
			_, err := o.openStore(s)
			return err
		})
	}
	require.ErrorIs(t, open(), host.ErrDataLost)
	o.config.VoteFrom = 9
	require.NoError(t, open())
}

func TestWarningsSayWhyASettingIsIgnored(t *testing.T) {
	home := sdkHome(t)
	for line, cause := range map[string]string{
		`consensus.timeout_comit = "1s"`:    "have no such key",
		`consensus.timeout_propose = "-1s"`: "want a duration",
		`db_dir = "other"`:                  "the store is in data/synod",
	} {
		_, log := home.with(t, line)
		require.Contains(t, log, cause)
	}
	require.NoError(t, os.WriteFile(filepath.Join(home.home, genesisFile), []byte(`{}`), 0o600))
	_, log := home.with(t, "rpc.laddr = 'tcp://0.0.0.0:7'")
	require.Contains(t, log, "not in the Cosmos SDK's format; use flags")
}

func TestSyntaxErrorNamesItsLine(t *testing.T) {
	home := t.TempDir()
	require.NoError(t, createFile(filepath.Join(home, cometFile), []byte("moniker = 'a'\nbroken")))
	_, err := readCometConfig(home)
	require.ErrorContains(t, err, "config.toml:2: ")
}

func TestACorruptStoreNamesItsRemedy(t *testing.T) {
	_, home := newHome(t)
	o := startOptions{home: home}
	require.NoError(t, o.load(builtin.Catalog(), false))
	open := func() error {
		return registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
			_, err := o.openStore(s)
			return err
		})
	}
	require.NoError(t, open())
	path := filepath.Join(o.home, storeDir)
	require.NoError(t, os.Remove(filepath.Join(path, "SYNOD")))
	require.ErrorContains(t, open(), "move that directory aside")
	require.NoError(t, os.Rename(path, path+".old"))
	o.config.VoteFrom = 9
	require.NoError(t, open())
}
