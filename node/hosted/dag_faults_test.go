package hosted_test

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
)

// reconfigured is a protocol that changes the configuration of its replica.
type reconfigured[P any] struct {
	host.Family[P]
	change func(*host.Config)
}

func (p reconfigured[P]) New(c host.Config) (*host.Replica, error) {
	p.change(&c)
	return p.Family.New(c)
}

func (c *paddedCluster) reconfigure(i int, change func(*host.Config)) {
	c.At[i].Engine = func(h hosted.Config) (*node.Engine, error) {
		if c.protocol == "bullshark" {
			return hosted.New(reconfigured[*bullshark.State]{bullshark.Protocol(), change}, h)
		}
		return hosted.New(reconfigured[*mysticeti.State]{mysticeti.Protocol(), change}, h)
	}
}

type batchingApp interface {
	consensus.App
	host.AuthorMerger
	host.SlotMerger
	host.Persistent
}

const junkBytes = 150_000

// junkProposer adds an invalid transaction to each batch, in place of its share.
type junkProposer struct{ batchingApp }

func (a junkProposer) Prepare(ctx context.Context, height uint64, limit int) ([]byte, error) {
	batch, err := a.batchingApp.Prepare(ctx, height, limit)
	junk := make([]byte, junkBytes)
	junk[1] = 0xff // its nonce
	return cbor.AppendBytes(cbor.AppendUint(nil, a.BatchSlot(batch)), junk), err
}

// orderCounter counts what the decisions hold.
type orderCounter struct {
	batchingApp
	valid, junk, largest int
}

func (a *orderCounter) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	r := cbor.NewReader("batch", d.Payload)
	for r.Uint(math.MaxInt64); r.Err() == nil && len(r.Rest()) > 0; {
		if len(r.Bytes(chain.BodyBytesMax)) == junkBytes {
			a.junk++
		} else {
			a.valid++
		}
	}
	a.largest = max(a.largest, len(d.Payload))
	return a.batchingApp.Apply(ctx, d)
}

// A Byzantine validator begins rounds without a pause, and proposes more than the blocks can hold.
// Under version 3 of the rules a batch can then expire: see TestWeightedDAGLosesNoTransaction.
func TestDAGDropsNothingThatItHasOrdered(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	forDAGs(t, paddedPlan{}, func(t *testing.T, c *paddedCluster) {
		c.engine.Versions.Ceiling = new(uint32(2))
		ordered := new(orderCounter)
		c.reconfigure(0, func(h *host.Config) { ordered.batchingApp, h.App = h.App.(batchingApp), ordered })
		c.reconfigure(3, func(h *host.Config) { h.App, h.Work = junkProposer{h.App.(batchingApp)}, nil })
		c.Start(c.All()...)
		c.Reach(1, c.All()...)
		c.saturate(7*time.Second, 32_000, 3)
		c.Reach(c.Height(0)+1, 0)
		included := int(c.state(0).Count)
		t.Logf("%d included in %d blocks", included, c.Height(0))
		c.Positive(ordered.junk)
		c.LessOrEqual(ordered.largest, host.SlotBytesMax)
		c.Equal(ordered.valid, included)
		c.Greater(included*32_000, 6*host.SlotBytesMax/2, "the correct validators get over half of each block")
		c.LessOrEqual(c.Tip(0).Point.Slot, c.Genesis.SlotAt(env.Now(c.Ctx)))
	})
}

// The timeout is 500 ms. With this latency, Bullshark drops a batch in about one run of a hundred, as at seed 0.
// Blocks go on then, but the batch's transactions are proposed again only after six more, which takes too long here.
func TestSlowLinksDoNotHaltADAG(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, p := range []paddedPlan{{latency: 1500 * time.Millisecond, firstSeed: 1}, {uplink: 20_000}} {
		p.slot = 100 * time.Millisecond
		forDAGs(t, p, func(t *testing.T, c *paddedCluster) {
			c.Start(c.All()...)
			c.Reach(1, c.All()...)
			began := env.Now(c.Ctx)
			for sender := range 8 {
				c.NoError(c.pay(sender%4, sender, 15_000))
			}
			c.Await(0, "inclusion", func(tx *stm.Tx, n *node.Node[paddedState, []byte]) bool { return n.Selection(tx).State.Count == 8 })
			t.Log(env.Since(c.Ctx, began))
		})
	}
}

// Its rounds wait for nobody, and must not make decisions ahead of the slots.
func TestSingleDAGValidatorKeepsPace(t *testing.T) {
	forDAGs(t, paddedPlan{members: 1}, func(t *testing.T, c *paddedCluster) {
		c.Start(0)
		c.Reach(3, 0)
		c.Less(c.latencies(5)[4], 1100*time.Millisecond)
	})
}

// The slow validator catches up between slots, and so looks timely when a slot begins.
func TestSlowLeaderDelaysNoBlockOfALongSlot(t *testing.T) {
	long.SkipUnlessWide(t)
	const syncTime = 300 * time.Millisecond
	paddedPlan{protocol: "mysticeti"}.run(t, func(c *paddedCluster) {
		c.At[3].Disk = simdisk.New(simdisk.Config{SyncTime: syncTime})
		c.Start(c.All()...)
		for height := chain.BlockNo(8); height < 14; height++ {
			c.Reach(height, 0)
			c.Less(env.Since(c.Ctx, c.Genesis.SlotStart(c.Tip(0).Point.Slot)), syncTime)
		}
	})
}
