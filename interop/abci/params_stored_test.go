package abci

import (
	"fmt"
	"testing"
	"time"

	v040 "github.com/cometbft/cometbft/abci/types"
	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	"github.com/cometbft/cometbft/types"
	gogo "github.com/cosmos/gogoproto/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/interop/abci/internal/blocks"
)

func plainGenesis(t *testing.T) blocks.Genesis {
	g, err := blocks.ParseGenesis([]byte(`{"genesis_time":"2024-01-01T00:00:00Z","chain_id":"c"}`))
	require.NoError(t, err)
	return g
}

// Synod v0.10.0 gives these values. With others, a node would refuse its own store and its peers.
func TestGenesisWithoutParametersKeepsItsHash(t *testing.T) {
	g := plainGenesis(t)
	const params = "0a0a08808080021080ade204120e08a08d0612040880c60a188080401a090a07656432353531392200320c0a0610c0e0e6f0011202080f3a040a001200"
	require.Equal(t, params, fmt.Sprintf("%x", g.State.Params))
	require.Equal(t, "045d1f2c3f8b7fe3285a7da7471bf6395a650ff52834bc4fd6a525c22f557c65", fmt.Sprintf("%x", g.Hash[:]))
}

func TestSynchronyIsCheckedOnlyWithPBTS(t *testing.T) {
	g := plainGenesis(t)
	for _, c := range []struct {
		from             int64
		precision, delay time.Duration
		cause            string
	}{
		{0, 0, 0, ""},
		{1, 30 * time.Second, 24 * time.Hour, ""},
		{-1, 1, 1, "pbts_enable_height is -1"},
		{1, 0, 1, "precision is 0s"},
		{1, 31 * time.Second, 1, "precision is 31s"},
		{1, 1, 0, "message_delay is 0s"},
		{1, 1, 25 * time.Hour, "message_delay is 25h"},
	} {
		_, err := g.After(&comet.InitChainResponse{Validators: []comet.ValidatorUpdate{update(0, 1)}, ConsensusParams: &typespb.ConsensusParams{
			Synchrony: &typespb.SynchronyParams{Precision: &c.precision, MessageDelay: &c.delay},
			Feature:   &typespb.FeatureParams{PbtsEnableHeight: &gogo.Int64Value{Value: c.from}},
		}})
		if c.cause == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, c.cause)
		}
	}
}

func TestResultsHashEqualsCometBFTs(t *testing.T) {
	full := &comet.ExecTxResult{
		Code: 1, Data: []byte("data"), GasWanted: 2, GasUsed: 3,
		Log: "log", Info: "info", Codespace: "space", Events: taggedEvent("kind", "key", "value"),
	}
	for _, results := range [][]*comet.ExecTxResult{nil, {{}}, {full, {}, full}} {
		raw, err := (&comet.FinalizeBlockResponse{TxResults: results}).Marshal()
		require.NoError(t, err)
		var same v040.ResponseFinalizeBlock
		require.NoError(t, same.Unmarshal(raw))
		require.Equal(t, types.NewResults(same.TxResults).Hash(), blocks.ResultsHash(results))
	}
}
