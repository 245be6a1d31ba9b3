package campaign

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/simcluster"
)

// members returns the configuration that was asked for last.
func (c *Cluster) members() Set { return c.configs[len(c.configs)-1] }

// midway reports whether a configuration may be in force that nobody has asked for. Its quorums are
// unknown, so progress may need every remaining node.
func (c *Cluster) midway() bool {
	var changed Set
	for _, members := range c.configs {
		changed |= members ^ c.configs[0]
	}
	return c.protocol.Stepwise && changed.Len() > 1
}

// reconfigure begins a random membership change that leaves a quorum.
func (c *Cluster) reconfigure() {
	candidates := firstNodes(c.Members+c.Spares) & (c.remaining() | c.members())
	to := c.members() ^ 1<<candidates.pick(c.rand)
	if c.rand.IntN(2) == 0 {
		to = candidates & Set(c.rand.Uint64()|c.rand.Uint64())
	}
	if !c.changing && to != 0 && to != c.members() && c.isQuorum(c.remaining(), to) {
		c.change(to)
	}
}

// change asks for a configuration in the background. Until a change is confirmed, every
// configuration asked for since the last confirmed one may be in force.
func (c *Cluster) change(to Set) {
	c.note(Reconfigurations, to)
	c.usage.Recoveries += (to &^ c.members()).Len()
	c.configs, c.changing = append(c.configs, to), true
	c.scope.Go("reconfigure", func(ctx context.Context) error {
		attempt, cancel := env.WithTimeout(ctx, 20*c.protocol.Timeout)
		defer cancel()
		if err := c.system.Reconfigure(attempt, to); err != nil {
			c.Logf("change to %v: %v", to, err)
			_ = env.Sleep(ctx, c.protocol.Timeout) // fails only when the run is over
		} else {
			c.Logf("the members are %v", to)
			c.configs = []Set{to}
		}
		c.changing = false
		return nil
	})
}

// finishChange repeats an unconfirmed change until it succeeds.
func (c *Cluster) finishChange(ctx context.Context) {
	done := c.await(ctx, func() bool {
		if len(c.configs) > 1 && !c.changing {
			to := c.members()
			for _, members := range c.configs {
				to &^= c.lost &^ members // a lost node can stay a member, but cannot become one
			}
			if !c.isQuorum(c.remaining(), to) {
				to &^= c.lost | c.byzantine
			}
			c.change(to)
		}
		return !c.changing
	})
	if !done {
		c.Fail(fmt.Errorf("%w: the change to %v did not complete in %v", ErrNoProgress, c.members(), c.protocol.Bound))
	}
}

// replaceRemoved gives an empty disk to every node that is not a member, and may add them all. It
// is called when all members know the configuration, so that nobody counts on the old disks.
func (c *Cluster) replaceRemoved(ctx context.Context) {
	removed := c.remaining() &^ c.members() &^ c.byzantine
	if !c.Faults.Has(Replacements) || removed == 0 {
		return
	}
	c.requireProgress(ctx, c.members())
	c.requireCaughtUp(ctx)
	c.requireResolved(ctx)
	c.note(Replacements, removed)
	for _, i := range removed.List() {
		c.stop(ctx, i, simcluster.PowerLoss)
		c.nodes[i].Wipe()
		c.nodes[i].joining = true
	}
	c.repair(ctx, removed)
	if c.rand.IntN(2) == 0 {
		c.change(c.members() | removed)
	}
}
