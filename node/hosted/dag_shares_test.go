package hosted_test

import (
	"context"
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// blocksForFees has twelve senders pay a high fee, and returns how many blocks that takes, up to a limit.
func (c *paddedCluster) blocksForFees(limit int) (blocks int) {
	const first = paddedSenders - 12
	for sender := first; sender < paddedSenders; sender++ {
		c.NoError(c.payFee(1, sender, 8, 200))
	}
	for ; blocks < limit; blocks++ {
		if included := c.state(1).Nonces; slices.Equal(included[first:], c.nonces[first:]) {
			break
		}
		c.Reach(c.Height(1)+1, 1)
	}
	return blocks
}

// The backlog has the bytes of two blocks, and the work of forty.
func TestHighFeeOvertakesABacklogUnderADAG(t *testing.T) {
	long.SkipUnlessWide(t)
	forDAGs(t, paddedPlan{work: 12}, func(t *testing.T, c *paddedCluster) {
		c.Start(c.All()...)
		c.Reach(1, c.All()...)
		for i := range 480 {
			c.NoError(c.payFee(i%4, i%48, 3200, 1))
		}
		c.Reach(c.Height(0)+3, c.All()...)
		before, height := c.state(0).Count, c.Height(0)
		c.LessOrEqual(c.blocksForFees(8), 3)
		c.Reach(height+6, 0)
		c.GreaterOrEqual(int(c.state(0).Count-before), 5*12, "blocks stay full")
	})
}

// stuffer proposes a block's work in valid transactions of sender 0, and junk, whatever its limit is.
type stuffer struct {
	batchingApp
	nonce func(context.Context) uint32
}

func (a stuffer) Prepare(ctx context.Context, height uint64, limit int) ([]byte, error) {
	batch, err := a.batchingApp.Prepare(ctx, height, limit)
	batch = cbor.AppendUint(nil, a.BatchSlot(batch))
	for i := range uint32(40) {
		batch = cbor.AppendBytes(batch, binary.BigEndian.AppendUint32([]byte{0}, a.nonce(ctx)+i))
	}
	junk := make([]byte, stuffedBytes)
	junk[1] = 0xff // its nonce
	return cbor.AppendBytes(batch, junk), err
}

const stuffedBytes = 20_000

func (c *paddedCluster) storedBytes(i int) (sum int) {
	for e, err := range c.At[i].Store.Scan(nil, nil) {
		c.NoError(err)
		sum += len(e.Value)
	}
	return sum
}

// Three keys with a billionth of the stake each stuff their batches. The network begins with version 2 of
// the rules, and switches during a rolling restart.
func TestLightSeatsTakeNoDAGBlocksAfterTheSwitch(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	const heavy = 250_000_000
	forDAGs(t, paddedPlan{weights: []uint64{heavy, heavy, heavy, heavy, 1, 1, 1}, work: 12}, func(t *testing.T, c *paddedCluster) {
		nonce := func(ctx context.Context) uint32 {
			tip := stm.Peek(ctx, c.Node(4).Selection)
			return tip.State.Nonces[0]
		}
		c.engine.Versions.Ceiling = new(uint32(2))
		c.Start(0, 1, 2, 3)
		for i := 4; i < 7; i++ {
			c.reconfigure(i, func(h *host.Config) { h.App = stuffer{h.App.(batchingApp), nonce} })
			c.Start(i)
		}
		c.Agree(3, c.All()...)
		c.EqualValues(2, c.Status(0).Rules.Running)
		c.Positive(c.state(0).Nonces[0])

		c.engine.Versions.Ceiling = nil
		for _, i := range []int{4, 5, 6, 0, 1, 2, 3} {
			c.Crash(i)
			c.Start(i)
			c.Reach(c.Height((i+1)%4)+1, i)
		}
		c.Agree(c.Height(0)+4, c.All()...)
		c.EqualValues(3, c.Status(4).Rules.Running)
		stuffed, stored := c.state(0).Nonces[0], c.storedBytes(0)
		c.LessOrEqual(c.blocksForFees(8), 3)
		c.Reach(c.Height(0)+2, 0)
		c.Equal(stuffed, c.state(0).Nonces[0])
		c.Less(c.storedBytes(0)-stored, 3*stuffedBytes, "less than one round of junk")

		c.Add() // it verifies the decisions of both versions
		c.Start(7)
		c.Agree(c.Height(0), c.All()...)
	})
}

func TestNewDAGSharesBlocksByWeight(t *testing.T) {
	forDAGs(t, paddedPlan{}, func(t *testing.T, c *paddedCluster) {
		c.Start(c.All()...)
		c.Reach(1, c.All()...)
		c.EqualValues(3, c.Status(0).Rules.Running)
	})
}

// Correct light members own no senders, and take no room from the others.
func TestWeightedDAGFillsItsBlocks(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	plan := paddedPlan{weights: []uint64{400e6, 300e6, 200e6, 90e6, 10e6, 1, 1}, blockBytes: host.SlotBytesMax}
	forDAGs(t, plan, func(t *testing.T, c *paddedCluster) {
		c.Start(c.All()...)
		c.Reach(2, c.All()...)
		c.Less(c.latencies(8)[7], 1500*time.Millisecond)
		c.saturate(3*time.Second, 8000, 4)
		rate, _ := c.saturate(5*time.Second, 8000, 4)
		c.Greater(rate, host.SlotBytesMax*8/10)
	})
}

// A hasty member can make a batch expire while it waits for room. Its senders' later transactions are then
// ordered in vain, and all must be proposed again.
func TestWeightedDAGLosesNoTransaction(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	forDAGs(t, paddedPlan{}, func(t *testing.T, c *paddedCluster) {
		c.reconfigure(3, func(h *host.Config) { h.App, h.Work = junkProposer{h.App.(batchingApp)}, nil })
		c.Start(c.All()...)
		c.Reach(1, c.All()...)
		c.saturate(7*time.Second, 32_000, 3)
		for c.state(0).Nonces != c.nonces {
			c.Less(int(c.Height(0)), 40)
			c.Reach(c.Height(0)+1, 0)
		}
		c.Agree(c.Height(0), 0, 1, 2)
	})
}

// Only a light member takes so large a transaction, and its allowance does not hold it.
func TestWeightedDAGTakesALargeTransaction(t *testing.T) {
	long.SkipUnlessWide(t)
	const size = 255_000
	forDAGs(t, paddedPlan{weights: []uint64{4, 32, 32, 32}}, func(t *testing.T, c *paddedCluster) {
		c.Less(host.SlotBatchBytes(4, 100), size)
		c.BeforeStart = func(i int, cfg *node.Config[paddedState, []byte]) {
			if i == 0 {
				cfg.Mempool.TxBytesMax = size
			}
		}
		c.Start(c.All()...)
		c.Reach(2, c.All()...)
		c.NoError(c.pay(0, 0, size))
		for c.state(0).Count == 0 {
			c.Less(int(c.Height(0)), 400, "it has a turn in one of 25 rounds")
			c.Reach(c.Height(0)+1, 0)
		}
	})
}
