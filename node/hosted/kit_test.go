package hosted_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

type (
	replica = node.Node[coin.State, coin.Transfer]
	config  = node.Config[coin.State, coin.Transfer]
)

// Sets of protocols.
const (
	bft     = "tendermint jolteon"
	decided = bft + " raft"
	every   = decided + " leaderschedule"

	// Only -long runs these.
	moreBFT = " modsmart smartbft algorand icc snowman"
	more    = moreBFT + " zab kraft"
)

// sample returns some protocols, or all with -long.
func sample(some, all string) string { return []string{some, all}[long.N(0, 1)] }

func protocol(name string) host.Protocol {
	return map[string]host.Protocol{
		"tendermint": tendermint.Protocol(), "jolteon": jolteon.Protocol(), "raft": raft.Protocol(), "zab": zab.Protocol(),
		"kraft": kraft.Protocol(), "smartbft": smartbft.Protocol(), "algorand": algorand.Protocol(), "icc": icc.Protocol(), "snowman": snowman.Protocol(),
		"mysticeti": mysticeti.Protocol(), "bullshark": bullshark.Protocol(), "modsmart": modsmart.Protocol(), "gasper": gasper.Protocol(),
	}[name]
}

const validators = 4 // nodes 0 to 3; nodes 4 and 5 have funded keys outside the genesis

var key, address = nodetest.Key, nodetest.Address

func genesisAt(start time.Time, slot time.Duration, epochSlots uint64) (g chain.Genesis, err error) {
	g = nodetest.Genesis(start, validators)
	g.Network, g.SlotLength = "hosted", slot
	g.Ledger, err = coin.EncodeGenesis(coin.Staking{EpochSlots: epochSlots}, nodetest.Funds(validators+2, 10_000))
	return g, err
}

func engineOf(name string) nodetest.Engine {
	return func(h hosted.Config) (*node.Engine, error) {
		h.Recent = cmp.Or(h.Recent, 4)
		if p := protocol(name); p != nil {
			return hosted.New(p, h)
		}
		if isGadget(name) {
			return gadgetEngine(name, h)
		}
		return node.RoundRobin(node.RoundRobinConfig{Genesis: h.Genesis, Key: h.Key, Store: h.Store})
	}
}

type cluster struct {
	*nodetest.Cluster[coin.State, coin.Transfer]
	*require.Assertions
	name string // of the protocol
}

// simulate runs body with each protocol, or in the quick form with the first.
func simulate(t *testing.T, protocols string, body func(c *cluster)) {
	names := strings.Fields(protocols)
	for _, name := range names[:long.Width(1, len(names))] {
		t.Run(name, func(t *testing.T) {
			setup := nodetest.Setup{
				Validators: validators, FullNodes: 2, Engine: engineOf(name), Disk: &simdisk.Config{SyncTime: time.Millisecond},
				Net: simnet.Config{Latency: 10 * time.Millisecond, Jitter: 2 * time.Millisecond}, Link: simnet.NodeConfig{AcceptMax: 256},
			}
			for seed := range uint64(long.N(1, 5)) {
				require.NoError(t, nodetest.Simulate(seed, setup, nodetest.OpenCoin, func(nodes *nodetest.Cluster[coin.State, coin.Transfer]) {
					c := &cluster{nodes, require.New(nodes), name}
					c.slots(time.Second, 3)
					body(c)
				}))
			}
		})
	}
}

func (c *cluster) slots(length time.Duration, epoch uint64) {
	var err error
	c.Genesis, err = genesisAt(env.Now(c.Ctx), length, epoch)
	c.NoError(err)
}

// send submits a transaction of key from at a node, and waits for its block.
func (c *cluster) send(at, from int, t coin.Transfer) {
	t.Fee = 1
	c.Include(at, coin.Sign(key(from), c.Genesis.Hash(), t).Bytes())
}

func (c *cluster) weighs(at, who int, weight uint64) {
	c.Await(at, fmt.Sprint("weight of ", who), func(tx *stm.Tx, n *replica) bool { return n.Epoch(tx).WeightOf(key(who).Public()) == weight })
}

func (c *cluster) lightClient(cfg light.Config) *light.Client {
	var err error
	cfg.Genesis = c.Genesis
	cfg.TrustPeriod = cmp.Or(cfg.TrustPeriod, light.Forever)
	cfg.Verifier, err = light.NewVerifier(protocol(c.name), c.Genesis)
	c.NoError(err)
	client, err := light.New(cfg)
	c.NoError(err)
	return client
}
