package campaign

import (
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/simcluster"
)

// SetBound replaces Protocol.Bound for this run. Protocol.New calls it for a plan that is much
// faster or slower than most.
func (c *Cluster) SetBound(bound time.Duration) { c.protocol.Bound = bound }

// AddQuietEpisodes gives this run as many quiet episodes as others. Protocol.New may call it.
func (c *Cluster) AddQuietEpisodes() { c.protocol.QuietEpisodes = c.protocol.Episodes }

// RestartSoon cuts a node off within the next few exchanges of messages, and then kills and restarts
// it, if the plan has crashes. Adapters call it to interrupt an operation whose start only they can
// see. Progress may be required meanwhile, so they do that only a few times in a run.
func (c *Cluster) RestartSoon(node int) {
	if !c.Faults.Has(Crashes) {
		return
	}
	delay := time.Duration(c.rand.Int64N(int64(12 * c.Latency)))
	c.scope.Go("restart", func(ctx context.Context) error {
		if err := env.Sleep(ctx, delay); err != nil || !c.Responsive(node) {
			return err
		}
		outgoing := func(from, _ int) bool { return from == node }
		c.Logf("cut from %d to all", node)
		c.setLinks(ctx, true, outgoing)
		if err := env.Sleep(ctx, 2*c.Latency); err != nil {
			return err
		}
		c.setLinks(ctx, false, outgoing)
		if !c.Responsive(node) {
			return nil
		}
		c.crash(ctx, 1<<node)
		c.repair(ctx, 1<<node)
		return nil
	})
}

// Acknowledged records that a transaction is decided and that its client has been told. An adapter
// that calls it, and passes no transactions to Decided, counts only such answers as progress.
func (c *Cluster) Acknowledged(transaction []byte) {
	c.transactions[Number(transaction)].resolved = true
	c.Included(transaction)
}

// Wipe gives a node that is no member an empty disk, and restarts it if it was running. It is for
// protocols that do not take a removed member back with its old store.
func (c *Cluster) Wipe(node int) {
	c.scope.Go("wipe", func(ctx context.Context) error {
		n, up := c.nodes[node], c.nodes[node].Booted()
		c.Logf("wipe %d", node)
		c.stop(ctx, node, simcluster.PowerLoss)
		n.Wipe()
		n.joining = true
		if up {
			c.repair(ctx, 1<<node)
		}
		return nil
	})
}
