package abci

import (
	"encoding/base64"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/store"
)

var sdkApp = flag.String("sdkapp", "", "the program of a Cosmos SDK chain")

// The votes are forged here, because a second node with a validator's key notices the first and exits.
func TestSDKSlashesADoubleVote(t *testing.T) {
	if *sdkApp == "" {
		t.Skip("run bash .ci/cosmos")
	}
	home, socket := t.TempDir(), "unix://"+SocketPath(t)
	command := func(args ...string) *exec.Cmd {
		return exec.CommandContext(t.Context(), *sdkApp, append(args, "--home", home)...)
	}
	run := func(args ...string) string {
		out, err := command(args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	run("init", "node", "--chain-id=test")
	gentxs := t.TempDir()
	for i, stake := range []string{"9000000000stake", "1000000000stake"} {
		name, keyring := fmt.Sprint("validator", i), "--keyring-backend=test"
		key := fmt.Sprintf(`{"@type":"/cosmos.crypto.ed25519.PubKey","key":%q}`, base64.StdEncoding.EncodeToString(update(i, 0).PubKeyBytes))
		run("keys", "add", name, keyring)
		run("genesis", "add-genesis-account", name, stake, keyring)
		run("genesis", "gentx", name, stake, keyring, "--chain-id=test", "--ip=127.0.0.1", "--pubkey", key, "--output-document", filepath.Join(gentxs, name+".json"))
	}
	run("genesis", "collect-gentxs", "--gentx-dir", gentxs)
	app := command("start", "--with-comet=false", "--grpc.enable=false", "--minimum-gas-prices=0stake", "--address", socket)
	require.NoError(t, app.Start())
	t.Cleanup(func() { _ = app.Wait() }) // the test's context has killed it

	genesis, err := os.ReadFile(filepath.Join(home, "config", "genesis.json"))
	require.NoError(t, err)
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.Genesis, c.base.EmptyInterval = genesis, 200*time.Millisecond
	n := c.startOn(0, socket, store.NewMemory())
	require.Len(t, n.rules.Reportable(blocks.State{Offences: make([]blocks.Offence, 1)}).Offences, 1, "the genesis has an evidence module")
	n.reach(3)
	n.receiveDoubleVote(1, 0)
	n.reach(n.height() + 10)

	require.Equal(t, blocks.Validators{{Key: testKey(0).Public(), Power: 9000}}, n.view.Load(t.Context()).Validators)
	require.Contains(t, run("query", "slashing", "signing-infos", "--node", n.rpc.Remote()), "tombstoned: true")
	require.Contains(t, run("query", "staking", "validators", "--node", n.rpc.Remote()), `tokens: "950000000"`)
}
