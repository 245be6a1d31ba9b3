package hosted_test

import (
	"io"
	"iter"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/sim/simnet"
)

// slowLinks take over ten seconds for a state with ballast, in which its source replaces all snapshots.
var slowLinks = simnet.Config{Latency: 5 * time.Millisecond, BytesPerSecond: 100_000}

const ballastBytes = 1_200_000

// withBallast puts zeros before each encoded state.
func withBallast[S, X any](cfg *node.Config[S, X]) {
	encode, decode, ballast := cfg.Encode, cfg.Decode, make([]byte, ballastBytes)
	cfg.Encode = func(s S) iter.Seq[[]byte] {
		return func(yield func([]byte) bool) {
			if yield(ballast) {
				encode(s)(yield)
			}
		}
	}
	cfg.Decode = func(r io.Reader, after chain.Block) (s S, _ error) {
		if _, err := io.CopyN(io.Discard, r, ballastBytes); err != nil {
			return s, err
		}
		return decode(r, after)
	}
}

// joinBusyChain has node 4 catch up with one snapshot, from node 0 alone. That must prune again afterwards.
func joinBusyChain[S, X any](c *nodetest.Cluster[S, X]) {
	base := func(i int) chain.BlockNo { return nodetest.Query(c, c.Node(i).Chain().Base).BlockNo }
	c.Genesis.SlotLength = 500 * time.Millisecond
	c.At[4].Dial = []int{0}
	c.Start(0, 1, 2, 3)
	c.Reach(20, 0)
	c.Start(4)
	c.Reach(1, 4)
	require.Greater(c, c.Height(0), c.Height(4)+20, "the transfer must outlast the retention")
	from := c.Height(4)
	for c.Height(4)+2 < c.Height(0) {
		require.LessOrEqual(c, base(0), from, "the source has pruned the blocks after the snapshot")
		c.Sleep(100 * time.Millisecond)
	}
	c.Sleep(70 * time.Second)
	require.Greater(c, base(0)+20, c.Height(0))
}

func TestStateSyncKeepsItsSnapshotAndTheLaterBlocks(t *testing.T) {
	setup := nodetest.Setup{Validators: validators, FullNodes: 1, Engine: engineOf("tendermint"), Net: slowLinks}
	require.NoError(t, nodetest.Simulate(1, setup, nodetest.OpenCoin, func(c *nodetest.Cluster[coin.State, coin.Transfer]) {
		var err error
		c.Genesis.Ledger, err = coin.EncodeAllocations(nodetest.Funds(1, 100))
		c.Must(err)
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) {
			cfg.Retain, cfg.K = 8, 1
			withBallast(cfg)
		}
		joinBusyChain(c)
	}))
}
