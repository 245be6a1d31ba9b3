package logrules_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

func TestZab(t *testing.T)   { verify(t, zab.Spec()) }
func TestKRaft(t *testing.T) { verify(t, kraft.Spec()) }

// In this run the voters stop halfway from three to one, at a pair that nobody has asked for.
func TestKRaftStoppedBetweenTwoConfigurations(t *testing.T) {
	require.NoError(t, assure.Of(kraft.Spec()).Networks()["everything"](164).Err)
}

// In this run a follower's disk fails while it has only a snapshot to write. It must stop, so that it
// is restarted.
func TestKRaftDiskFailsDuringASnapshotTransfer(t *testing.T) {
	require.NoError(t, assure.Of(kraft.Spec()).Networks()["everything"](702).Err)
}

func verify[P any](t *testing.T, spec host.Spec[P]) {
	suite := assure.Of(spec)
	if long.On() {
		require.NoError(t, suite.Check(t.Context(), t.Output(), host.CheckOptions{Seeds: 200}))
	}
	for name, run := range suite.Latencies() {
		require.NoError(t, run(0).Err, name)
	}
	for seed := range long.Seeds(long.Width(2, 12), 1000) {
		require.NoError(t, suite.Networks()["everything"](seed).Err, "seed %d", seed)
	}
	for _, m := range spec.Models {
		m.Steps = m.Steps * long.N(1, 40) / 4
		if !m.Long || long.On() {
			r := assure.Explore(spec, m, "")
			require.NoError(t, r.Err, m.Name)
			require.Positive(t, r.Goals, m.Name)
		}
	}
}
