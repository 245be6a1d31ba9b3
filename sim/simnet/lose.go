package simnet

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/internal/show"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/record"
	"github.com/synodkit/synod/stm"
)

// LoseNext loses the next message from one node to another, in the only way that a reliable stream
// can: the write succeeds, and the connection breaks before the data arrives. It does nothing if
// the nodes are not connected.
func (n *Net) LoseNext(ctx context.Context, from, to p2p.PeerID) error {
	defer record.Note(ctx, fmt.Sprintf("%s%s to %s", show.Lose, from, to))
	return stm.Do(ctx, func(tx *stm.Tx) error {
		node := n.nodes.Get(tx)[from]
		if node == nil {
			return nil
		}
		if c, ok := node.connection(tx, to); ok {
			cut := func(tx *stm.Tx) { node.cut(tx, c) }
			c.out.link.change(tx, func(h *health) { h.afterWrite[c.out.dir] = cut })
		}
		return nil
	})
}

// wrote breaks the connection if LoseNext has asked for that.
func (w *way) wrote(tx *stm.Tx) {
	if h := w.link.health.Get(tx); h != nil && h.afterWrite[w.dir] != nil {
		h.afterWrite[w.dir](tx)
	}
}
