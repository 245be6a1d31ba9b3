package adversary

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/sim"
)

// Quorums first runs members that weigh so little that another such group could decide without sharing
// a correct member. They must not decide. Then it adds exactly what Traits.Quorum lacks, and they must.
// Either the running or the absent members are the more numerous.
func (s Subject) Quorums(seed uint64) *sim.Report {
	return s.simulate(seed, func(ctx context.Context, c *cluster) {
		total := totalOf(seed)
		light := insufficient(c.traits, total)
		quorum := min(max(c.traits.Quorum(total), light), total)
		sizes := pick(c.rand, [2]int{5, 1}, [2]int{1, 4}, [2]int{2, 2})
		weights, groups := shuffle(c.rand, divide(c.rand, light, sizes[0]), divide(c.rand, quorum-light, 1), divide(c.rand, total-quorum, sizes[1]))
		w := newNetwork(ctx, c, weights, 0)
		for _, i := range groups[0].List() {
			c.start(ctx, c.nodes[i])
		}
		if w.runUntil(ctx, 20*timeout, func() bool { return c.top > 0 }) {
			c.fail(fmt.Errorf("%w: members %v decide with %d of %d, while %d may be faulty", ErrQuorum, groups[0], light, total, Tolerated(c.traits, total)))
		}
		for _, i := range groups[1].List() {
			c.start(ctx, c.nodes[i])
		}
		w.reach(ctx, 3, patience, fmt.Sprintf("members %v run with a quorum, %d of %d", groups[0]|groups[1], quorum, total))
	})
}
