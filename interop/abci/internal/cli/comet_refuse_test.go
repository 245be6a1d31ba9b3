package cli

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
)

const (
	doubleSignCheck = "consensus.double_sign_check_height = 10\n"
	trustHash       = "statesync.trust_hash = 'AB'\n"
	stateSync       = "statesync.enable = true\n"
)

// refusal returns the error of reading a config.toml.
func (o startOptions) refusal(t *testing.T, config string) error {
	o.log = slog.New(slog.DiscardHandler)
	require.NoError(t, os.WriteFile(filepath.Join(o.home, cometFile), []byte(config), 0o600))
	return o.loadComet(func(flag string) bool { return flag == "state-sync" && o.config.StateSync })
}

func TestSignerAndPeerFilterAreAlwaysRefused(t *testing.T) {
	home := sdkHome(t)
	expect := func() {
		t.Helper()
		require.NoError(t, home.refusal(t, "priv_validator_laddr = ''\nfilter_peers = false"))
		both := home.refusal(t, "priv_validator_laddr = 'tcp://127.0.0.1:7'\nfilter_peers = true")
		require.ErrorContains(t, both, "priv_validator_laddr in config/config.toml")
		require.ErrorContains(t, both, "filter_peers in config/config.toml")
		require.ErrorContains(t, home.refusal(t, "filter_peers = true\nbroken"), "config.toml:")
	}
	expect()
	home.createStore(t)
	expect()
	require.NoError(t, os.WriteFile(filepath.Join(home.home, genesisFile), []byte(`{}`), 0o600))
	expect()
}

func TestGuardsOfAFirstStartNeedTheirFlags(t *testing.T) {
	home := sdkHome(t)
	require.ErrorContains(t, home.refusal(t, doubleSignCheck), "give --vote-from")
	require.ErrorContains(t, home.refusal(t, stateSync+trustHash), "give --trust")
	require.NoError(t, home.refusal(t, trustHash), "there is no state sync")
	require.NoError(t, home.refusal(t, stateSync))

	flagged := home
	flagged.config.StateSync = true
	require.ErrorContains(t, flagged.refusal(t, trustHash), "give --trust")
	flagged.config.Trust = []sign.PublicKey{{1}}
	flagged.config.VoteFrom = 9
	require.NoError(t, flagged.refusal(t, doubleSignCheck+trustHash))

	home.createStore(t)
	o, _ := home.with(t, doubleSignCheck+stateSync+trustHash)
	require.Equal(t, []string{"consensus.double_sign_check_height", "statesync.trust_hash"}, o.unprotected)
}
