package nodes

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// roundRobin leaves the engine to package nodetest, which gives round-robin leaders.
func roundRobin(hosted.Config) (*node.Engine, error) { return nil, nil }

func raftEngine(c hosted.Config) (*node.Engine, error) { return hosted.New(raft.Protocol(), c) }

func tendermintEngine(c hosted.Config) (*node.Engine, error) {
	return hosted.New(tendermint.Protocol(), c)
}

var protocols = map[string]agreeing{"leaders": roundRobin, "tendermint": tendermintEngine, "raft": raftEngine}

// cluster is a network of nodes with the coin ledger.
type cluster struct {
	*nodetest.Cluster[coin.State, coin.Transfer]
	*require.Assertions
}

func simulate(t *testing.T, n int, agree agreeing, body func(c *cluster)) {
	t.Helper()
	simulateSeeds(t, long.N(1, 5), n, agree, body)
}

func simulateSeeds(t *testing.T, seeds, n int, agree agreeing, body func(c *cluster)) {
	t.Helper()
	setup := nodetest.Setup{
		Validators: n, Net: simnet.Config{Latency: 20 * time.Millisecond, Jitter: 10 * time.Millisecond}, Link: simnet.NodeConfig{AcceptMax: 1024},
	}
	for seed := range uint64(long.Width(1, seeds)) {
		require.NoError(t, nodetest.Simulate(seed, setup, nil, func(nodes *nodetest.Cluster[coin.State, coin.Transfer]) {
			c := &cluster{nodes, require.New(nodes)}
			c.Timeout = 5 * time.Minute
			c.fund(n, 1000)
			c.Tune = func(_ int, cfg *core.Config, e *catalog.EngineConfig) {
				var err error
				cfg.Engine, err = agree(hosted.Config{Genesis: e.Genesis, Key: e.Key, Store: e.Store})
				c.NoError(err)
			}
			body(c)
		}))
	}
}

// fund completes the genesis, and makes the one ledger that all nodes share.
func (c *cluster) fund(accounts int, amount uint64) {
	var err error
	c.Genesis.Ledger, err = coin.EncodeAllocations(nodetest.Funds(accounts, amount))
	c.NoError(err)
	cfg, err := core.NewConfig(c.Genesis)
	c.NoError(err)
	cfg.Mempool = mempool.Limits{CountMax: 1024, HistoryMax: 1024}
	c.Open = nodetest.Fixed(cfg)
}

// unwarned checks that no node has reported a warning.
func (c *cluster) unwarned() {
	for i, m := range c.At {
		c.Empty(m.Warnings(), "node %d", i)
	}
}

// converge waits until these nodes have the same block of that number.
func (c *cluster) converge(limit time.Duration, number chain.BlockNo, who ...int) {
	c.Within(limit, "the nodes converge", func(tx *stm.Tx) bool {
		var hashes []chain.Hash
		for _, i := range who {
			n := c.Running(tx, i)
			if n == nil || n.Tip(tx).BlockNo < number {
				return false
			}
			f := n.Selection(tx).Fragment
			hashes = append(hashes, f.At(max(0, int(number)-int(f.Anchor().BlockNo)-1)).Hash())
		}
		return len(slices.Compact(hashes)) == 1
	})
}

// submit hands node at a transfer of an account.
func (c *cluster) submit(at, account int, nonce, amount uint64) chain.Hash {
	x := coin.Sign(keyOf(account), c.Genesis.Hash(), coin.Transfer{To: coin.AddressOf(keyOf(99).Public()), Nonce: nonce, Amount: amount, Fee: 1})
	return c.Submit(at, x.Bytes())
}

// becomes waits until a transaction has that stage at node i.
func (c *cluster) becomes(limit time.Duration, i int, id chain.Hash, stage mempool.Stage) {
	c.Within(limit, "the transaction is "+stage.String(), func(tx *stm.Tx) bool {
		n := c.Running(tx, i)
		return n != nil && n.Pool().Status(tx, id).Stage == stage
	})
}
