package hosted_test

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// rewardLedger changes the first validator's stake at fixed slots. Its state counts the payments, each of
// which is its own number.
type rewardLedger struct {
	genesis ledger.Epoch
	every   chain.Slot
	censors bool
}

func (l rewardLedger) EpochAt(_ uint32, slot chain.Slot) (ledger.Epoch, bool) {
	e := ledger.Epoch{Number: uint64(slot / l.every), Validators: slices.Clone(l.genesis.Validators)}
	e.Validators[0].Weight += e.Number
	return e, true
}

func (rewardLedger) Parse(raw []byte) (x uint32, err error) {
	_, err = binary.Decode(raw, binary.BigEndian, &x)
	return x, err
}

func (rewardLedger) Check(count, x uint32) (uint32, error) {
	if x != count {
		return count, errors.New("not the next payment")
	}
	return count + 1, nil
}

func (l rewardLedger) Body(_ uint32, _ chain.Slot, xs []uint32) (body []byte) {
	if !l.censors {
		body, _ = binary.Append(nil, binary.BigEndian, xs)
	}
	return body
}

func (rewardLedger) Apply(count uint32, b chain.Block) (uint32, error) {
	return count + uint32(len(b.Body)/4), nil
}

func (rewardLedger) Transactions(b chain.Block) ([][]byte, error) {
	return slices.Collect(slices.Chunk(bytes.Clone(b.Body), 4)), nil
}

type (
	rewardNode   = node.Node[uint32, uint32]
	rewardConfig = node.Config[uint32, uint32]
)

// rewardPlan describes a network with a rewardLedger, and slots of one second.
type rewardPlan struct {
	engine  nodetest.Engine
	weights []uint64
	every   chain.Slot
	latency time.Duration // default 20ms
	seed    uint64
}

type rewardCluster struct {
	*nodetest.Cluster[uint32, uint32]
	*require.Assertions
	paid uint32
}

func equalStake(n int) []uint64 { return slices.Repeat([]uint64{100_000}, n) }

func (p rewardPlan) run(t *testing.T, script func(*rewardCluster)) {
	t.Helper()
	latency := cmp.Or(p.latency, 20*time.Millisecond)
	setup := nodetest.Setup{
		Validators: len(p.weights), Engine: p.engine, Disk: &simdisk.Config{SyncTime: 2 * time.Millisecond},
		Net: simnet.Config{Latency: latency, Jitter: latency / 4}, Link: simnet.NodeConfig{AcceptMax: 256},
	}
	require.NoError(t, nodetest.Simulate(p.seed, setup, nil, func(c *nodetest.Cluster[uint32, uint32]) {
		c.Genesis.Weights, c.Genesis.Network = p.weights, fmt.Sprint("rewards", p.seed) // the name seeds the duties
		c.Open = nodetest.Fixed(rewardConfig{K: 2160, Ledger: rewardLedger{genesis: ledger.GenesisEpoch(c.Genesis), every: p.every}})
		script(&rewardCluster{Cluster: c, Assertions: require.New(c)})
	}))
}

func (c *rewardCluster) slot() chain.Slot      { return c.Genesis.SlotAt(env.Now(c.Ctx)) }
func (c *rewardCluster) final(i int) chain.Tip { return nodetest.Query(c, c.Node(i).Finalized) }

// pay waits for up to a slot, submits a payment to node 0, and returns the time until it is in the chain there.
func (c *rewardCluster) pay() time.Duration {
	c.Sleep(time.Duration(c.paid*37%100+1) * 10 * time.Millisecond)
	began := env.Now(c.Ctx)
	c.Include(0, binary.BigEndian.AppendUint32(nil, c.paid))
	c.paid++
	return env.Since(c.Ctx, began)
}

// finalizeTip waits until nodes have finalized the block that is now the tip of node 0.
func (c *rewardCluster) finalizeTip(who ...int) {
	tip := c.Tip(0)
	for _, i := range who {
		c.Await(i, "finality", func(tx *stm.Tx, n *rewardNode) bool { return n.Finalized(tx).BlockNo >= tip.BlockNo })
		h, err := c.Node(i).Chain().At(c.Ctx, tip.BlockNo)
		c.NoError(err)
		c.Equal(tip, h.Tip())
	}
}

func (c *rewardCluster) noRollbacks(who ...int) {
	for _, i := range who {
		c.Zero(nodetest.Query(c, c.Node(i).Rollbacks), "rollbacks of node %d", i)
	}
	c.Unblamed(who...)
}
