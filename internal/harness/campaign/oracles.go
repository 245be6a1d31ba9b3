package campaign

import (
	"bytes"
	"context"
	"errors"
	"fmt"
)

// What the oracles report.
var (
	ErrDisagreement = errors.New("two different decisions")
	ErrNoProgress   = errors.New("campaign: no progress")
	ErrUnresolved   = errors.New("campaign: an accepted transaction was neither decided nor rejected")
	ErrTraffic      = errors.New("campaign: traffic over budget")
	ErrBanned       = errors.New("campaign: an honest node was banned")
	ErrExited       = errors.New("campaign: an honest node exited")
	ErrMemory       = errors.New("campaign: memory over its bound")
)

// decision is the first value reported for an index.
type decision struct {
	node  int
	value []byte
}

// Fail fails the run, unless err is nil or the run has failed already.
func (c *Cluster) Fail(err error) {
	if err != nil && c.failure == nil {
		c.failure = err
		c.Logf("FAILED")
		if c.shrinkable { // the last steps of a report must show the failure, not the shutdown
			c.world.Fail(&failure{c.history(), err})
		}
	}
}

// Decided records that a node holds value as final at an index above 0, and which of the client's
// transactions it contains. Indexes may have gaps and may be reported again after a restart.
func (c *Cluster) Decided(node int, index uint64, value []byte, transactions ...[]byte) {
	if c.Byzantine(node) {
		return
	}
	c.Reached(node, index)
	if first, ok := c.decided[index]; ok {
		if !bytes.Equal(first.value, value) {
			c.Fail(fmt.Errorf("%w at index %d: node %d has %.32x, node %d has %.32x",
				ErrDisagreement, index, first.node, first.value, node, value))
		}
		return
	}
	c.decided[index] = decision{node, bytes.Clone(value)}
	c.top = max(c.top, index)
	c.usage.Decisions++
	c.usage.DecidedBytes += len(value)
	for _, t := range transactions {
		c.transactions[Number(t)].resolved = true
		c.Included(t)
	}
}

// Included counts a transaction as progress although it is not final yet. It is for protocols that
// may roll blocks back.
func (c *Cluster) Included(transaction []byte) { c.newest = max(c.newest, Number(transaction)) }

// Reached records that a node has everything up to an index, as after restoring a snapshot.
func (c *Cluster) Reached(node int, index uint64) {
	c.nodes[node].reached = max(c.nodes[node].reached, index)
}

// Banned records that one node has banned another, or reported it for a violation.
func (c *Cluster) Banned(by, node int, reason error) {
	if !c.Byzantine(by) && !c.Byzantine(node) {
		c.Fail(fmt.Errorf("%w: node %d by node %d: %w", ErrBanned, node, by, reason))
	}
}

// Sent counts bytes that a node has sent. [Network] calls it.
func (c *Cluster) Sent(size int) {
	u := &c.usage
	u.SentBytes += size
	u.Timeouts = 1 + int(c.world.Instant().Sub(c.began)/c.protocol.Timeout)
	budget := c.system.Budget(*u)
	u.BudgetShare = max(u.BudgetShare, float64(u.SentBytes)/float64(budget))
	if u.SentBytes > budget && c.failure == nil {
		c.Fail(fmt.Errorf("%w of %d bytes: %+v", ErrTraffic, budget, *u))
	}
}

// Restarted counts a restart that the adapter has made itself. Peers send the node their state again.
func (c *Cluster) Restarted() { c.usage.Recoveries++ }

// requireProgress waits for the decision of a transaction that has yet to be submitted.
func (c *Cluster) requireProgress(ctx context.Context, quorum Set) {
	if c.system.Recovered != nil {
		c.requireRecovered(ctx, quorum)
		return
	}
	next := len(c.transactions)
	if !c.await(ctx, func() bool { return c.newest >= next }) {
		c.Fail(fmt.Errorf("%w: no new transaction decided in %v with %v healthy and connected; indexes: %v%s",
			ErrNoProgress, c.protocol.Bound, quorum, c.indexes(), c.explain(ctx)))
	}
}

func (c *Cluster) requireRecovered(ctx context.Context, healthy Set) {
	healthy &^= c.byzantine
	next := len(c.transactions)
	var last error
	if !c.await(ctx, func() bool { last = c.system.Recovered(ctx, healthy, next); return last == nil }) {
		c.Fail(fmt.Errorf("%w in %v with %v healthy and connected: %w", ErrNoProgress, c.protocol.Bound, healthy, last))
	}
}

func (c *Cluster) explain(ctx context.Context) string {
	if c.system.Explain == nil || c.failure != nil {
		return ""
	}
	return c.system.Explain(ctx)
}

// requireCaughtUp waits until every honest member has what is decided now.
func (c *Cluster) requireCaughtUp(ctx context.Context) {
	if c.system.Recovered != nil {
		c.requireRecovered(ctx, c.remaining())
		return
	}
	top := c.top
	for _, i := range (c.members() &^ c.lost &^ c.byzantine).List() {
		if !c.await(ctx, func() bool { return c.nodes[i].reached >= top }) {
			c.Fail(fmt.Errorf("%w: node %d did not reach index %d in %v; indexes: %v%s",
				ErrNoProgress, i, top, c.protocol.Bound, c.indexes(), c.explain(ctx)))
		}
	}
}

func (c *Cluster) indexes() []uint64 {
	all := make([]uint64, len(c.nodes))
	for i, n := range c.nodes {
		all[i] = n.reached
	}
	return all
}
