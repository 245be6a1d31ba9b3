package grandpa

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
)

// Timeouts grow with each fruitless round, so slow blocks cost rate and never progress.
func TestSlowLinksDoNotHalt(t *testing.T) {
	long.SkipUnlessWide(t)
	for seed := range long.Seeds(1, 30) {
		if err := assure.Of(Spec()).SlowLinks(seed).Err; !errors.Is(err, assure.ErrSlow) {
			require.NoError(t, err, "seed %d", seed)
		}
	}
}

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

func TestModels(t *testing.T) {
	for _, m := range Spec().Models {
		if m.Long && !long.On() {
			continue
		}
		m.Steps = m.Steps * long.N(1, 50) / 5
		r := assure.Explore(Spec(), m, "")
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

func TestNetworks(t *testing.T) {
	runs, names := assure.Of(Spec()).Networks(), []string{"twins and all"}
	if long.On() {
		names = slices.Sorted(maps.Keys(runs))
	}
	for _, name := range names {
		for seed := range long.Seeds(1, 200) {
			require.NoError(t, runs[name](seed).Err, "%s, seed %d", name, seed)
		}
	}
}

func TestLatency(t *testing.T) {
	require.NoError(t, assure.Of(Spec()).Latencies()["4 validators: 3 for a decision"](0).Err)
}
