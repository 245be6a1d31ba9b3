package nodetest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/babeengine"
	"github.com/synodkit/synod/node/praosengine"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

const forkDepth = 6

func longestChainEngines() map[string]nodetest.Engine {
	return map[string]nodetest.Engine{
		"leaderschedule": nil,
		"praos": func(c catalog.EngineConfig) (*node.Engine, error) {
			return praosengine.New(praosengine.Config{Genesis: c.Genesis, Key: c.Key, Store: c.Store})
		},
		"babe": func(c catalog.EngineConfig) (*node.Engine, error) {
			return babeengine.New(babeengine.Config{Genesis: c.Genesis, Key: c.Key, Store: c.Store})
		},
	}
}

// simulateForks runs a script on four validators and three full nodes, all down, from the middle of slot 0.
func simulateForks(t *testing.T, engine nodetest.Engine, script func(*nodetest.Cluster[int, byte])) {
	setup := nodetest.Setup{Validators: 4, FullNodes: 3, Engine: engine, Net: simnet.Config{Latency: time.Millisecond}}
	open := nodetest.Fixed(node.Config[int, byte]{Ledger: counter{}, K: forkDepth, RetryMax: time.Second})
	require.NoError(t, nodetest.Simulate(1, setup, open, func(c *nodetest.Cluster[int, byte]) {
		c.Sleep(time.Second / 2)
		script(c)
	}))
}

// Validator 3 and full node 4 have forked for good. They reach the new nodes 5 and 6 first.
func TestNewNodesJoinTheMajority(t *testing.T) {
	for name, engine := range longestChainEngines() {
		if !long.Runs(name, "leaderschedule") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			simulateForks(t, engine, func(c *nodetest.Cluster[int, byte]) {
				c.At[4].Dial = []int{3, 6}
				c.At[6].Dial = []int{0}
				c.Start(0, 1, 2, 3, 4)
				c.Sleep(4 * time.Second)
				c.Part(0, 1, 2)
				for fork := c.Height(3); c.Height(3) < fork+forkDepth+2; {
					c.Sleep(time.Second)
				}
				c.Start(5, 6)
				c.Sleep(4 * time.Second)
				require.Positive(c, min(c.Height(5), c.Height(6)), "blocks that make nothing final are fetched")
				c.Heal()
				c.Agree(c.Height(0), 0, 5, 6)
			})
		})
	}
}

// A leader that made blocks while the guard waits for the absent ones would leave the chain for good.
func TestLeaderThatIsHeldBackMakesNoPrivateChain(t *testing.T) {
	simulateForks(t, nil, func(c *nodetest.Cluster[int, byte]) {
		c.Genesis.SlotLength = 100 * time.Millisecond
		c.Start(0)
		c.Reach(3*forkDepth, 0)
		c.Start(1)
		c.Agree(10*forkDepth, 0, 1)
		require.Positive(c, nodetest.Query(c, c.Node(1).Forged))
	})
}

func TestFewOfManyBlocksOfOneSlotSpread(t *testing.T) {
	simulateForks(t, nil, func(c *nodetest.Cluster[int, byte]) {
		c.At[4].Dial = []int{0}
		c.Start(0, 4)
		c.Sleep(time.Second)
		schedule, err := leaderschedule.New(c.Genesis)
		c.Must(err)
		const slot = 2
		c.Sleep(time.Second / 2)
		parent := c.Tip(0)
		var rivals []chain.Block
		for i := range byte(10) {
			signer, err := leaderschedule.OpenSigner(schedule, nodetest.Key(schedule.Leader(slot)), store.NewMemory())
			c.Must(err)
			body := []byte{i}
			h, err := signer.Sign(c.Ctx, chain.Fields{Slot: slot, BlockNo: parent.BlockNo + 1, Prev: parent.Point.Hash, BodyHash: chain.HashOf(body), BodySize: 1})
			c.Must(err)
			rivals = append(rivals, chain.Block{Header: h, Body: body})
		}
		slices.SortFunc(rivals, func(a, b chain.Block) int { return chainsel.Longest{}.Compare(a.Header.Tip(), b.Header.Tip()) })
		for _, b := range rivals {
			_, err := c.Node(0).Chain().AddBlock(c.Ctx, b)
			c.Must(err)
			c.Sleep(50 * time.Millisecond)
		}
		require.Equal(c, rivals[9].Header.Tip(), c.Tip(0))
		require.Equal(c, rivals[1].Header.Tip(), c.Tip(4))
		c.Agree(parent.BlockNo+2, 0, 4)
	})
}
