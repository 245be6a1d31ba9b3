package abci

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/interop/abci/internal/blocks"
)

func TestSDKGenesisEqualsCometBFTs(t *testing.T) {
	key := func(i int) string { return base64.StdEncoding.EncodeToString(update(i, 0).PubKeyBytes) }
	gentx := func(i int) string {
		return fmt.Sprintf(`{"body":{"messages":[{"pubkey":{"key":%q},"value":{"amount":"%d%030d"}}]}}`, key(i), i, 0)
	}
	appState := `{ "<": 1, "genutil": {"gen_txs": [` + gentx(1) + "," + gentx(3) + `]} }`
	head := `{"genesis_time":"2024-01-01T00:00:00Z","chain_id":"c","app_state":` + appState
	rest := `{"block":{"max_bytes":"9000","max_gas":"-1"},"evidence":{"max_age_num_blocks":"1","max_age_duration":"1"},
		"validator":{"pub_key_types":["ed25519"]},"abci":{"vote_extensions_enable_height":"9"}},
		"validators":[{"pub_key":{"type":"tendermint/PubKeyEd25519","value":"` + key(0) + `"},"power":"5"}]}`
	sdk := head + `,"initial_height":7,"app_hash":"utA=","consensus":{"params":` + rest + "}"
	got, err := blocks.ParseGenesis([]byte(sdk))
	require.NoError(t, err)
	want, err := blocks.ParseGenesis([]byte(head + `,"initial_height":"7","app_hash":"BAD0","consensus_params":` + rest))
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Equal(t, appState, string(got.Request.AppStateBytes))
	require.True(t, got.State.ExtendsVotes(9))
	require.Equal(t, blocks.Validators{{Key: testKey(1).Public(), Power: 1 << 38}, {Key: testKey(3).Public(), Power: 3 << 38}}, blocks.GentxValidators([]byte(appState)))

	for _, ending := range []string{"\n", "\r\n", "\r"} {
		saved, err := blocks.ParseGenesis([]byte("\ufeff" + strings.Replace(sdk, `{ "<"`, "{"+ending+`"<"`, 1)))
		require.NoError(t, err)
		require.Equal(t, strings.Replace(appState, " ", "\n", 1), string(saved.Request.AppStateBytes))
	}

	for cause, file := range map[string]string{
		"also has":     strings.Replace(sdk, `"chain_id"`, `"consensus_params":{},"chain_id"`, 1),
		"app_hash":     strings.Replace(sdk, "utA=", "?", 1),
		"line 3: ":     strings.Replace(sdk, `"power":"5"`, `"power":"5",`, 1),
		"genesis_time": "null",
	} {
		require.ErrorContains(t, errorOf(blocks.ParseGenesis([]byte(file))), cause)
	}
}

// The SDK's init writes a null app_hash and a numeric initial_height, and older tools keep the parameters at the top.
func TestNewSDKGenesisIsAcceptedAsItIs(t *testing.T) {
	const head = `{"app_name":"appd","app_version":"","genesis_time":"2024-01-01T00:00:00Z","chain_id":"c","initial_height":1,"app_hash":null,"app_state":{},`
	const params = `{"block":{"max_bytes":"22020096","max_gas":"-1"},"evidence":{"max_age_num_blocks":"100000","max_age_duration":"172800000000000","max_bytes":"1048576"},
		"validator":{"pub_key_types":["ed25519"]},"version":{"app":"0"},"abci":{"vote_extensions_enable_height":"0"}}`
	for _, file := range []string{head + `"consensus":{"params":` + params + `}}`, head + `"consensus_params":` + params + `}`} {
		n := unstarted(t, func(c *cluster) { c.base.Genesis = []byte(file) })
		require.EqualValues(t, 22020096, n.genesis.State.ConsensusParams().Block.MaxBytes)
	}
}
