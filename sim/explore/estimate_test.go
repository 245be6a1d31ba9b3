package explore

import (
	"context"
	"math/rand/v2"

	"github.com/synodkit/synod/sim"
)

// probe is a scheduler that decides at random, and multiplies the numbers of alternatives on its way.
// The mean of that product is the number of schedules (Knuth's estimate of the size of a search tree).
type probe struct {
	rand    *rand.Rand
	product float64
}

func (p *probe) decide(n int) int {
	p.product *= float64(n)
	return p.rand.IntN(n)
}

func (p *probe) Pick(ready []*sim.Task, _ int) int       { return p.decide(len(ready)) }
func (p *probe) Choose(_ *sim.Task, _ string, n int) int { return p.decide(n) }

// probes is how many random runs make an estimate, and probeAfter is how many schedules are tried before one.
const probes, probeAfter = 100, 500

// farTooBig reports whether a scenario seems to have over twice as many schedules as the limit. Brute force
// would otherwise spend most of its time on programs that it then gives up.
func farTooBig(scenario func(ctx context.Context) error, limit int, opts ...sim.Option) bool {
	p, sum := &probe{rand: rand.New(rand.NewPCG(1, 1))}, 0.0
	for range probes {
		p.product = 1
		sim.Run(1, scenario, append(opts, sim.With(p))...)
		sum += p.product
	}
	return sum/probes > 2*float64(limit)
}
