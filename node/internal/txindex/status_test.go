package txindex_test

import (
	"io"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

func TestStatusSurvivesACrash(t *testing.T) {
	for _, entry := range builtin.Catalog() {
		if !long.Runs(entry.Name, "leaderschedule", "tendermint") {
			continue
		}
		t.Run(entry.Name, func(t *testing.T) {
			simulate(t, entry.Name, 4, func(n *network) {
				if entry.Traits.Forks {
					n.cfg.K = 64
				}
				n.boot(n.All()...)
				n.Include(0, []byte("first"))
				n.submit("more", 4)
				n.Reach(n.Height(0)+chain.BlockNo(n.cfg.K)+4, 0)
				before := n.status(0, "first")
				require.True(n, before.Stage == mempool.Included && before.Final, "%+v", before)
				n.Crash(0)
				n.boot(0)
				require.Equal(n, before.Status, n.status(0, "first").Status)
				n.Submit(0, []byte("first"))
				receipts := n.Node(0).Pool().SubmitBatch(n.Ctx, [][]byte{[]byte("first"), []byte("first again")})
				require.NoError(n, receipts[0].Err)
				require.ErrorIs(n, receipts[1].Err, mempool.ErrRefused)
				require.Equal(n, node.TxStatus{SearchedFrom: 1}, n.status(0, "never sent"))
			})
		})
	}
}

func TestAcceptedIsNeverUnknown(t *testing.T) {
	simulate(t, "tendermint", 1, func(n *network) {
		n.boot(0)
		lines := n.submit("line", 30)
		for end := n.Height(0) + 4; n.Height(0) < end; n.Sleep(700 * time.Microsecond) {
			for _, line := range []string{lines[0], lines[10], lines[20]} {
				require.NotEqual(n, mempool.Unknown, n.status(0, line).Stage)
			}
		}
	})
}

func TestBackfillAndPruning(t *testing.T) {
	simulate(t, "tendermint", 1, func(n *network) {
		n.cfg.NoIndex, n.cfg.SnapshotEvery, n.cfg.Retain = true, 4, 50
		n.cfg.Encode = func(s string) iter.Seq[[]byte] { return slices.Values([][]byte{[]byte("." + s)}) }
		n.cfg.Decode = func(r io.Reader, _ chain.Block) (string, error) { raw, err := io.ReadAll(r); return string(raw), err }
		n.boot(0)
		first := n.submit("line", 30)[0]
		n.Reach(30, 0)
		require.Equal(n, node.TxStatus{SearchedFrom: 31}, n.status(0, first))

		n.Stop(0)
		n.cfg.NoIndex = false
		n.boot(0)
		n.Sleep(10 * time.Millisecond)
		require.Greater(n, n.status(0, first).SearchedFrom, chain.BlockNo(1), "the backfill is under way")
		n.Crash(0)
		n.boot(0)
		n.Sleep(time.Second)
		require.Equal(n, mempool.Included, n.status(0, first).Stage)

		n.Reach(120, 0)
		n.Sleep(100 * time.Millisecond)
		require.Equal(n, node.TxStatus{SearchedFrom: nodetest.Query(n, n.Node(0).Chain().Base).BlockNo}, n.status(0, first))
		for e := range n.At[0].Store.Scan([]byte("node/tx/i"), []byte("node/tx/j")) {
			n.Errorf("entry %q has outlived its block", e.Key)
		}
	})
}

func TestRollback(t *testing.T) {
	simulate(t, builtin.Catalog()[0].Name, 4, func(n *network) {
		n.boot(n.All()...)
		n.Reach(2, n.All()...)
		n.Part(0)
		n.Include(0, []byte("name loser"))
		n.Include(0, []byte("moved"))
		n.Include(1, []byte("name winner"))
		lost := n.status(0, "moved")
		require.False(n, lost.Final)
		n.Heal()
		n.Await(0, "the rollback", func(tx *stm.Tx, at *node.Node[string, string]) bool { return at.Rollbacks(tx) > 0 })
		n.Sleep(time.Second)
		loser := n.status(0, "name loser")
		require.True(n, loser.Stage == mempool.Refused && loser.Retrying, "%+v", loser)

		n.Reach(n.Height(0)+30, 0)
		require.False(n, n.status(0, "name loser").Retrying)
		n.Stop(0)
		n.boot(0)
		require.Equal(n, mempool.Unknown, n.status(0, "name loser").Stage)
		require.True(n, n.status(0, "name winner").Final && n.status(0, "moved").Final)
		require.NotEqual(n, lost.At, n.status(0, "moved").At)
	})
}

func TestHotfixDropsWhatNoLongerParses(t *testing.T) {
	simulate(t, "tendermint", 1, func(n *network) {
		n.boot(0)
		lines := n.submit("later", 2)
		n.Stop(0)
		n.cfg.Ledger = notes{forbidden: "later0"}
		n.boot(0)
		dropped := n.status(0, lines[0])
		require.True(n, dropped.Stage == mempool.Refused && !dropped.Retrying)
		require.ErrorContains(n, dropped.Err, "forbidden")
		require.Equal(n, mempool.Pending, n.status(0, lines[1]).Stage)
		n.Sleep(time.Second)
		require.Equal(n, 1, nodetest.Query(n, n.Node(0).Pool().Stats).Local)
	})
}
