package txindex_test

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/store"
)

// The index cannot delete the entries of blocks that are rolled back while it is turned off for long.
func TestEntryOfAnotherBranchIsNoAnswer(t *testing.T) {
	simulate(t, "tendermint", 1, func(n *network) {
		n.boot(0)
		n.Reach(2, 0)
		id, tip := chain.HashOf([]byte("line")), n.Tip(0)
		stageWith := func(block chain.Hash) mempool.Stage {
			b := new(store.Batch)
			b.Put(append([]byte("node/tx/i"), id[:20]...), append(binary.BigEndian.AppendUint64(nil, uint64(tip.BlockNo)), block[:8]...))
			ticket, err := n.At[0].Store.Apply(n.Ctx, b, store.Visible)
			n.Must(err)
			n.Must(ticket.Wait(n.Ctx))
			return n.status(0, "line").Stage
		}
		require.Equal(n, mempool.Included, stageWith(tip.Point.Hash))
		require.Equal(n, mempool.Unknown, stageWith(chain.Hash{1}))
	})
}
