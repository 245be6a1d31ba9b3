package up

import (
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/stm"
)

// settledReports reads the chains of all nodes. They keep running, so the block that they agreed on
// can still lose to a fork while they are read. Then it reads them again, up to the settle limit.
func (n *network) settledReports(ctx context.Context, interrupted bool) ([]report, error) {
	r := n.run
	reports := make([]report, n.Len())
	for left := r.options.limits.settle; ; left -= refresh {
		for i := range reports {
			var err error
			if reports[i], err = n.report(ctx, i); err != nil && !interrupted { // the interrupt may have come while a node was down
				return nil, fmt.Errorf("%s: %w", reports[i].name, err)
			}
		}
		if left <= 0 || r.end.stopped != "" || !r.protocol.Traits.Forks || !switchingForks(reports, r.end.until) {
			return reports, nil
		}
		if err := env.Sleep(ctx, refresh); err != nil {
			return nil, err
		}
	}
}

// switchingForks reports whether the chains differ up to the goal, but in no block that two nodes hold as final.
func switchingForks(reports []report, goal uint64) bool {
	final, highest := slices.Clone(reports), uint64(0)
	for i, r := range reports {
		final[i].hashes, highest = r.hashes[:min(r.final, r.height())], max(highest, r.final)
	}
	return commonHeight(reports) < goal && divergence(final, highest) == ""
}

// report returns what the verdict needs to know of a node. One that does not run has no chain.
func (n *network) report(ctx context.Context, i int) (r report, err error) {
	h, err := stm.Query(ctx, func(tx *stm.Tx) cluster.Handle {
		v := n.Node(tx, i)
		r = report{name: v.Name, final: v.Final, rollbacks: v.Rollbacks, violations: n.cluster.Violations(tx, i), attachment: v.Attachment}
		return n.cluster.Handle(tx, i)
	})
	for more := h != nil; more && err == nil; {
		var page []api.Header
		page, err = h.Headers(ctx, r.height()+1, api.BlocksMax)
		for _, header := range page {
			r.hashes = append(append(r.hashes, make([]chain.Hash, header.Height-1-r.height())...), header.Hash)
		}
		more = len(page) == api.BlocksMax
	}
	return r, err
}
