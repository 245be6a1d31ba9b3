package ledger

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/sim/lifecycle"
)

// Whole nodes go through crashes, partitions, pruning and restores in the simulator, while clients send
// transactions. Before a release, add "--seeds", "100".
func TestLifeCycle(t *testing.T) {
	// The campaign must know the weights, so neither rewards nor silence may change them.
	terms := Terms()
	terms.Unit = 1e12
	terms.TestStake = 0
	terms.Silence = 0
	chain := lifecycle.Chain[kvledger.State, kvledger.Tx]{
		Releases: []spec.Ledger[kvledger.State, kvledger.Tx]{New(terms).Spec()},
		Slashes:  true,
		Next: func(r *rand.Rand) lifecycle.Call {
			return lifecycle.Call{Action: "claim", Args: spec.Args{"name": fmt.Sprint("name", r.IntN(1000))}}
		},
	}
	args := []string{"--subject", "starter/tendermint", "--episodes", "2"}
	require.NoError(t, lifecycle.Run(t.Context(), args, t.Output(), chain))
}
