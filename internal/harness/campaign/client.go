package campaign

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/synodkit/synod/env"
)

// transaction is what became of one. Its bytes are its number and padding.
type transaction struct {
	node               int // that it was submitted to
	accepted, resolved bool
}

// client submits three transactions per timeout, each to a random node.
func (c *Cluster) client(ctx context.Context) error {
	for {
		if err := env.Sleep(ctx, c.protocol.Timeout/3); err != nil {
			return err
		}
		node := (c.remaining() &^ c.byzantine).pick(env.Rand(ctx))
		if c.quiet || !c.Responsive(node) {
			continue
		}
		number := len(c.transactions)
		c.transactions = append(c.transactions, transaction{node: node})
		raw := make([]byte, c.PayloadBytes)
		binary.BigEndian.PutUint64(raw, uint64(number))
		c.scope.Go("submit", func(ctx context.Context) error {
			ctx, cancel := env.WithTimeout(ctx, 4*c.protocol.Timeout)
			defer cancel()
			err := c.system.Submit(ctx, node, raw)
			c.transactions[number].accepted = err == nil
			return nil
		})
	}
}

// Number returns the number of a transaction that was given to System.Submit. They count from 0.
func Number(transaction []byte) int { return int(binary.BigEndian.Uint64(transaction)) }

// Rejected records that a node gave up an accepted transaction, and that its client can find out.
func (c *Cluster) Rejected(transaction []byte) { c.transactions[Number(transaction)].resolved = true }

// requireResolved waits for every transaction submitted so far, unless the node that accepted it
// is lost.
func (c *Cluster) requireResolved(ctx context.Context) {
	next, end := 0, len(c.transactions)
	done := c.await(ctx, func() bool {
		for ; next < end; next++ {
			if t := c.transactions[next]; t.accepted && !t.resolved && !c.lost.Has(t.node) {
				return false
			}
		}
		return true
	})
	if !done && c.failure == nil {
		c.Fail(fmt.Errorf("%w: number %d at node %d, after %v", ErrUnresolved, next, c.transactions[next].node, c.protocol.Bound))
	}
}
