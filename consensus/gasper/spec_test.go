package gasper

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/long"
)

func TestModels(t *testing.T) {
	for _, m := range models() {
		m.Steps = m.Steps * long.N(1, 100) / 4
		r := assure.Explore(newSpec(), m, "")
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
	name := "twins and all"
	if long.On() {
		name = "everything"
	}
	run := assure.Of(Spec()).Networks()[name]
	for seed := range long.Seeds(1, 2000) {
		require.NoError(t, run(seed).Err, "%s, seed %d", name, seed)
	}
}
