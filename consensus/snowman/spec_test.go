package snowman

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

func TestModels(t *testing.T) {
	spec := Spec()
	for _, m := range spec.Models {
		m.Steps = m.Steps * long.N(1, 150) / 3
		r := assure.Explore(spec, m, "")
		require.NoError(t, r.Err, m.Name)
		require.Positive(t, r.Goals, m.Name)
	}
}

func TestMutants(t *testing.T) {
	if !long.On() {
		t.Skip("needs -long")
	}
	require.NoError(t, assure.Of(Spec()).Rules(t.Context(), t.Output(), host.CheckOptions{}))
}

// With -long it runs 200 seeds of each network.
func TestNetworks(t *testing.T) {
	runs, names := assure.Of(Spec()).Networks(), []string{"twins"}
	if long.On() {
		names = slices.Sorted(maps.Keys(runs))
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			for seed := range long.Seeds(1, 200) {
				require.NoError(t, runs[name](seed).Err, "seed %d", seed)
			}
		})
	}
}

func TestFailureRates(t *testing.T) {
	suite := assure.Suite{Protocol: Protocol(), Rates: rates()}
	for i := range suite.Rates {
		suite.Rates[i].Trials = max(suite.Rates[i].Trials/long.N(10, 1), 1)
	}
	require.NoError(t, suite.Check(t.Context(), t.Output(), host.CheckOptions{Long: long.On()}))
}
