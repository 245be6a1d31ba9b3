package tendermint_test

import (
	"testing"

	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/consensus/tendermint"
)

// BenchmarkExplore is a transition, in a world of about a million states.
func BenchmarkExplore(b *testing.B) {
	b.ReportAllocs()
	n := 0
	for n < b.N {
		r := explore.Run(tendermint.World(tendermint.Bounds{Rounds: 2, Values: 2, Proposes: 1}))
		if r.Err != nil {
			b.Fatal(r.Err)
		}
		n += r.Transitions
	}
	b.ReportMetric(float64(n)/b.Elapsed().Seconds()/1e6, "Mtransitions/s")
}
