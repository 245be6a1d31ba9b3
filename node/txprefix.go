package node

import (
	"context"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/stm"
)

// TxsWithPrefix returns up to limit pending or indexed transactions whose hash begins with the given
// hexadecimal digits. It reads the disk. Anybody can make a transaction with a given short prefix, so
// use it for look-ups by people, and never to confirm a payment.
func (n *Node[S, X]) TxsWithPrefix(ctx context.Context, digits string, limit int) ([]chain.Hash, error) {
	return n.parts.TxsWithPrefix(ctx, digits, limit)
}

func (n *assembly) TxsWithPrefix(ctx context.Context, digits string, limit int) (found []chain.Hash, _ error) {
	digits = strings.ToLower(digits)
	pending, err := stm.Query(ctx, func(tx *stm.Tx) mempool.Snapshot[any, any] {
		pending := n.pool.Snapshot(tx)
		tx.Check(n.index == nil || n.index.Reached(tx, pending.Tip.BlockNo)) // or a transaction could be in neither
		return pending
	})
	if err == nil && n.index != nil {
		found, err = n.index.WithPrefix(ctx, digits, limit)
	}
	if err != nil {
		return nil, err
	}
	for e := range pending.All() {
		if len(found) < limit && strings.HasPrefix(e.ID.String(), digits) && !slices.Contains(found, e.ID) {
			found = append(found, e.ID)
		}
	}
	return found, nil
}
