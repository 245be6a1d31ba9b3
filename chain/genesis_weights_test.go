package chain_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
)

func TestGenesisWeights(t *testing.T) {
	g := genesis()
	g.Weights = []uint64{}
	require.Equal(t, genesis().Hash(), g.Hash())
	empty := append(g.Bytes(), 0x80)
	empty[0]++
	_, err := chain.DecodeGenesis(empty)
	require.ErrorIs(t, err, chain.ErrEncoding, "a genesis has one encoding")

	g.Weights = []uint64{ledger.WeightMax - 3, 3}
	require.NotEqual(t, genesis().Hash(), g.Hash())
	got, err := chain.DecodeGenesis(g.Bytes())
	require.NoError(t, err)
	require.Equal(t, g, got)
	require.NoError(t, ledger.GenesisEpoch(g).Validate())
	require.EqualValues(t, 3, ledger.GenesisEpoch(g).Validators[1].Weight)

	for _, g.Weights = range [][]uint64{{1}, {1, 1, 1}, {1, 0}, {ledger.WeightMax, 1}, {2, math.MaxUint64}} {
		require.ErrorContains(t, g.Validate(), "Weights")
	}
}
