package txindex_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
)

func TestOmittedTransactionsBlockNobody(t *testing.T) {
	for _, protocol := range []string{builtin.Catalog()[0].Name, "tendermint", "jolteon", "raft", "praos", "mysticeti"} {
		if !long.Runs(protocol, "tendermint") {
			continue
		}
		t.Run(protocol, func(t *testing.T) {
			simulate(t, protocol, 4, func(n *network) {
				n.boot(n.All()...)
				later := n.submit("later", 55)
				n.Sleep(3 * time.Second)
				ordinary := n.submit("now", 1)[0]
				n.Sleep(40 * time.Second)
				require.Equal(n, mempool.Included, n.status(0, ordinary).Stage)
				require.Equal(n, mempool.Pending, n.status(0, later[0]).Stage)
				n.Include(0, []byte(later[54]))
			})
		})
	}
}

func TestOmittedTransactionsLeaveACrowdedPool(t *testing.T) {
	simulate(t, "tendermint", 1, func(n *network) {
		n.cfg.K, n.cfg.Mempool = 1000, mempool.Limits{CountMax: 32}
		n.boot(0)
		later := n.submit("later", 32)
		_, err := n.Node(0).Pool().Submit(n.Ctx, []byte("now"))
		require.ErrorIs(n, err, mempool.ErrFull)
		n.Sleep(35 * time.Second)
		require.ErrorContains(n, n.status(0, later[31]).Err, "others need its room")
		require.Equal(n, 8, nodetest.Query(n, n.Node(0).Pool().Stats).Local)
		n.Include(0, []byte("now"))
	})
}

func TestALedgersOwnLimitEndsTheSearch(t *testing.T) {
	simulate(t, "tendermint", 1, func(n *network) {
		var bodies int
		n.cfg.Ledger = notes{limit: 2, bodies: &bodies}
		n.boot(0)
		lines := n.submit("line", 300)
		n.Reach(6, 0)
		require.LessOrEqual(n, bodies, 3*7)
		require.Equal(n, mempool.Included, n.status(0, lines[7]).Stage)
	})
}

// gapped is notes in which a line that begins with "early" waits for a nonce that never comes.
type gapped struct{ notes }

func (gapped) Sequence(x string) (string, uint64) { return x, 1 }

func (l gapped) Check(used, x string) (string, error) {
	if strings.HasPrefix(x, "early") {
		return used, mempool.ErrEarly
	}
	return l.notes.Check(used, x)
}

func TestAbandonedGapsExpire(t *testing.T) {
	simulate(t, "tendermint", 1, func(n *network) {
		n.cfg.Ledger, n.cfg.K, n.cfg.Mempool = gapped{}, 1000, mempool.Limits{CountMax: 64, QueueMax: 8, LocalQueueAgeMax: 5}
		n.boot(0)
		lines := n.submit("early", 8)
		_, err := n.Node(0).Pool().Submit(n.Ctx, []byte("early, another client"))
		require.ErrorIs(n, err, mempool.ErrFull)
		n.Reach(10, 0)
		require.ErrorIs(n, n.status(0, lines[0]).Err, mempool.ErrExpired)
		require.False(n, n.status(0, lines[0]).Retrying)
		n.Stop(0)
		n.boot(0)
		n.Submit(0, []byte("early, another client"))
	})
}
