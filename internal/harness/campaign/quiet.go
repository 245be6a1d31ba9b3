package campaign

import (
	"context"
	"fmt"
)

// Quiet returns the campaign with one size, with lost messages, and with episodes that end at rest.
func (p Protocol) Quiet(members int) Protocol {
	p.Sizes = []int{members}
	p.Faults &= Crashes | Partitions | SparseTopology
	p.Always = LostMessages
	p.Episodes = 1
	p.QuietEpisodes = 2
	return p
}

// quietEpisode stops the client before it repairs a burst of faults, so that no later request can
// make up for what they have lost.
func (c *Cluster) quietEpisode(ctx context.Context) {
	c.sleep(ctx, 2*c.protocol.Timeout) // for new requests
	c.burst(ctx)
	c.quiet = true
	defer func() { c.quiet = false }()
	c.Logf("requests pause")
	c.sleep(ctx, 3*c.protocol.Timeout) // a link that is cut for less may only delay its messages
	c.Logf("repair all of %v", c.remaining())
	c.repair(ctx, c.remaining())
	c.sleep(ctx, 2*c.protocol.Timeout) // the last request has timed out now
	c.requireRest(ctx)
}

func (c *Cluster) requireRest(ctx context.Context) {
	if c.system.AtRest == nil {
		c.requireResolved(ctx)
		c.requireCaughtUp(ctx)
		return
	}
	healthy := c.remaining() &^ c.byzantine
	var last error
	holds := func() bool {
		last = c.system.AtRest(ctx, healthy, len(c.transactions))
		return last == nil
	}
	if !c.await(ctx, holds) {
		c.Fail(fmt.Errorf("%w in %v without requests, with %v healthy and connected: %w", ErrNoProgress, c.protocol.Bound, healthy, last))
	}
}
