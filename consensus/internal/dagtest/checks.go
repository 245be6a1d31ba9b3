package dagtest

import (
	"context"
	"testing"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/scenario"
)

// Simulate runs a test on real replicas.
func Simulate(t *testing.T, c assure.Cluster, test func(ctx context.Context, n *assure.Network)) {
	t.Helper()
	check(t, sim.Run(1, func(ctx context.Context) error {
		return c.Run(ctx, func(ctx context.Context, n *assure.Network) error { test(ctx, n); return nil })
	}, sim.StepsMax(1<<30)).Err)
}

// Verify runs a sample of the harness, and with -long all of it.
func Verify[P any](t *testing.T, spec host.Spec[P]) {
	suite := assure.Of(spec)
	t.Run("delays", func(t *testing.T) {
		for name, run := range suite.Latencies() {
			if name[0] == '4' || long.On() {
				check(t, run(1).Err)
			}
		}
	})
	t.Run("models", func(t *testing.T) {
		if long.On() {
			check(t, suite.Rules(t.Context(), t.Output(), host.CheckOptions{Long: true}))
			return
		}
		m := spec.Models[1]
		m.Steps = 250
		r := assure.Explore(spec, m, "")
		check(t, r.Err)
		if r.Goals == 0 {
			t.Fatal("the walk has reached no decision")
		}
	})
	t.Run("faults", func(t *testing.T) {
		_, err := scenario.Seeds(long.Seeds(1, 2000), suite.Networks()["everything"])
		check(t, err)
	})
	t.Run("faults with slots", func(t *testing.T) {
		_, err := scenario.Seeds(long.Seeds(1, 500), assure.Suite{Protocol: spec.Protocol, Configure: withSlots}.Networks()["everything"])
		check(t, err)
	})
	t.Run("slow links", func(t *testing.T) {
		long.SkipUnlessWide(t)
		_, err := scenario.Seeds(long.Seeds(3, 60), suite.SlowLinks)
		check(t, err)
	})
	t.Run("memory", func(t *testing.T) {
		if !long.On() {
			t.Skip("needs -long")
		}
		usage, err := assure.Cluster{Protocol: spec.Protocol, Members: 4}.CheckMemory(assure.MemoryCheck{Heights: 100_000, Outage: 10_000})
		t.Log(usage)
		check(t, err)
	})
}
