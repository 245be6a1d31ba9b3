package campaign

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/simcluster"
	"github.com/synodkit/synod/internal/show"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/record"
)

// standing are the kinds of fault that last for a whole run.
const standing = LimitedBandwidth | LargePayloads | LargeStates | ClockSkew | SparseTopology | Twins

var errFinished = errors.New("campaign: finished")

// run goes through all episodes and returns the first failure with its history.
func (c *Cluster) run(ctx context.Context) error {
	for _, bit := range Set(c.protocol.Faults | c.protocol.Always).List() {
		kind := Faults(1 << bit)
		c.world.Arm(kind.String())
		if c.Faults.Has(kind & standing) {
			c.world.Fired(kind.String())
		}
	}
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		c.scope = s
		for i := range c.nodes {
			c.start(ctx, i, nil)
		}
		s.Go("client", c.client)
		if c.rand.IntN(4) > 0 { // otherwise faults hit a cluster that has decided nothing yet
			c.requireProgress(ctx, c.remaining())
		}
		for left := c.protocol.QuietEpisodes; left > 0 && c.failure == nil; left-- {
			c.quietEpisode(ctx)
		}
		for left := c.protocol.Episodes; left > 0 && c.failure == nil; left-- {
			c.episode(ctx, left == 1)
		}
		if c.failure != nil {
			record.Note(ctx, show.Failed) // a report ends here, although the run goes on
		}
		if c.system.Recovered == nil {
			c.requireResolved(ctx)
		} else {
			c.sleep(ctx, 5*c.protocol.Timeout) // a node that has just restarted may yet violate safety
		}
		c.checkMemory(ctx)
		return errFinished
	})
	if !errors.Is(err, errFinished) {
		c.Fail(err)
	}
	record.Note(ctx, show.Ended) // these crashes are no faults
	for _, n := range c.nodes {
		c.Fail(n.Crash(ctx))
	}
	if c.failure == nil {
		return nil
	}
	return c.history()
}

// history returns the failure with the plan and the faults so far.
func (c *Cluster) history() error {
	return fmt.Errorf("%w\nplan: %v\n%s", c.failure, c.Plan, strings.Join(c.log, "\n"))
}

func (c *Cluster) burst(ctx context.Context) {
	for range 1 + c.rand.IntN(6) {
		c.incident(ctx)
		c.sleep(ctx, c.interval())
	}
}

func (c *Cluster) episode(ctx context.Context, last bool) {
	c.burst(ctx)
	quorum := c.drawQuorum()
	c.Logf("repair the quorum %v", quorum)
	c.repair(ctx, quorum)
	c.requireProgress(ctx, quorum)
	if c.failure != nil || !last && c.rand.IntN(2) == 0 {
		return
	}
	if last {
		c.checkMemory(ctx) // queues for the nodes that are away are at their longest now
	}
	c.Logf("repair all of %v", c.remaining())
	c.repair(ctx, c.remaining())
	c.finishChange(ctx)
	c.requireCaughtUp(ctx)
	if !last && c.failure == nil {
		c.replaceRemoved(ctx)
	}
}

// interval draws the time between two faults. Half fall within one exchange of messages; the others
// are spread on a logarithmic scale up to five timeouts.
func (c *Cluster) interval() time.Duration {
	if c.rand.IntN(2) == 0 {
		return time.Duration(c.rand.Int64N(int64(10 * c.Latency)))
	}
	least, most := float64(c.Latency/4), float64(5*c.protocol.Timeout)
	return time.Duration(least * math.Pow(most/least, c.rand.Float64()))
}

// sleep lets time pass, and then restarts the nodes that have exited for a good reason.
func (c *Cluster) sleep(ctx context.Context, d time.Duration) {
	c.Fail(env.Sleep(ctx, d))
	for i, n := range c.nodes {
		if n.exited {
			c.Logf("node %d exited and is restarted", i)
			c.stop(ctx, i, simcluster.PowerLoss)
			c.repair(ctx, 1<<i)
		}
	}
}

// await waits up to the bound for a condition. It returns false if that passes or the run has failed.
func (c *Cluster) await(ctx context.Context, holds func() bool) bool {
	deadline := env.Now(ctx).Add(c.protocol.Bound)
	for c.failure == nil && !holds() {
		if !env.Now(ctx).Before(deadline) {
			return false
		}
		c.sleep(ctx, c.protocol.Timeout/4)
	}
	return c.failure == nil
}

// isQuorum reports whether the honest ones among the nodes are connected and include a quorum of
// each of the configurations.
func (c *Cluster) isQuorum(nodes Set, configs ...Set) bool {
	nodes &^= c.byzantine
	for _, members := range configs {
		if !c.survives(members, members&^nodes) {
			return false
		}
	}
	return c.connected(nodes)
}

// survives reports whether members make progress without some of them.
func (c *Cluster) survives(members, absent Set) bool {
	if c.Weights != nil {
		return c.protocol.Survives(c.Weight(members), c.Weight(absent), c.Weight(members&c.byzantine))
	}
	return absent.Len() <= c.protocol.Tolerates(members.Len()) && (members&c.byzantine == 0 || c.protocol.toleratesTwins(members.Len()))
}

// drawQuorum returns a random quorum, as small as one pass over the nodes makes it.
func (c *Cluster) drawQuorum() Set {
	quorum := c.remaining() &^ c.byzantine
	for _, i := range c.rand.Perm(c.Nodes()) {
		if smaller := quorum &^ (1 << i); !c.midway() && c.isQuorum(smaller, c.configs...) {
			quorum = smaller
		}
	}
	return quorum
}
