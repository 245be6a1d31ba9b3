//go:build wide

package tradeoffs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// healingMax includes the longest pause between two dials, which is 10 s.
const healingMax = 15 * time.Second

// forking runs a script under the named protocols, or with -long under all that have forks.
// The quick form runs the first that is named.
func forking(t *testing.T, wide string, p plan, seeds int, script func(*testing.T, *cluster)) {
	quick, _, _ := strings.Cut(wide, " ")
	for _, e := range builtin.Catalog() {
		if e.Traits.Forks && long.Runs(e.Name, quick) && (long.On() || slices.Contains(strings.Fields(wide), e.Name)) {
			for p.seed = range uint64(long.N(1, seeds)) {
				p.protocol = e.Name
				t.Run(fmt.Sprint(e.Name, "/", p.seed), func(t *testing.T) { p.run(t, func(c *cluster) { script(t, c) }) })
			}
		}
	}
}

// split starts the nodes, and parts them once they have a block.
func (c *cluster) split(side ...int) {
	c.Start(c.All()...)
	c.Agree(1, c.All()...)
	c.Part(side...)
}

// unite ends a partition, and checks that the nodes soon have one tip, which they then make final.
func (c *cluster) unite(t *testing.T) {
	last := len(c.At) - 1
	c.NotEqual(c.Tip(0), c.Tip(last))
	c.Heal()
	took := c.timed(func() { c.Agree(1, c.All()...) })
	t.Logf("one tip after %v, at height %d", took, c.Height(0))
	c.LessOrEqual(took, healingMax+c.transfer)
	height := c.Height(0)
	if c.entry.FinalityLags() {
		for _, i := range c.All() {
			c.Await(i, "finality", func(tx *stm.Tx, n *replica) bool { return n.Finalized(tx).BlockNo >= height })
		}
	}
}

// Each side gives itself nearly all stake, so its later headers are invalid by the other's forecast.
func TestPartitionHealsAfterStakeMovedOnBothSides(t *testing.T) {
	forking(t, "praos grandpa", plan{validators: 4}, 3, func(t *testing.T, c *cluster) {
		c.split(2, 3)
		c.bond(0, 0, 40)
		c.bond(3, 3, 40)
		c.Sleep(3 * epochSlots * time.Second)
		c.bond(0, 1, 250)
		c.Sleep(4 * epochSlots * time.Second)
		c.unite(t)
		for _, i := range c.All() {
			c.Await(i, "the transactions of both sides", func(tx *stm.Tx, n *replica) bool {
				return n.Selection(tx).State.bonded == [validatorsMax]uint8{40, 250, 1, 40}
			})
		}
	})
}

// With three of four validators one side goes on finalizing. With two of three it needs a forced change.
func TestPartitionHealsAfterTheMinorityWasRemoved(t *testing.T) {
	for _, p := range []plan{{validators: 4, fullNodes: 1}, {validators: 3, fullNodes: 1, forceDelay: 5}} {
		forking(t, "grandpa", p, 2, func(t *testing.T, c *cluster) {
			minority := p.validators - 1
			c.split(minority, minority+1)
			c.bond(0, byte(minority), 0)
			c.Sleep(8 * epochSlots * time.Second)
			c.Crash(minority)
			c.Start(minority)
			c.unite(t)
		})
	}
}

// The lone validator takes nearly all stake on its own chain, which may then outgrow the finalized one.
func TestFinalityOverrulesABetterChain(t *testing.T) {
	forking(t, "grandpa-praos", plan{validators: 4}, 3, func(t *testing.T, c *cluster) {
		c.split(3)
		c.bond(0, 0, 2)
		c.bond(3, 3, 250)
		c.Sleep(4 * epochSlots * time.Second)
		c.Stop(0, 1, 2)
		c.Sleep(5 * epochSlots * time.Second)
		c.Start(0, 1, 2)
		c.Reach(1, 0, 1, 2)
		c.unite(t)
	})
}

// Both branches exceed chain selection's memory and a batch of the store.
func TestPartitionHealsAcrossLargeBranches(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	forking(t, "praos gasper", plan{validators: 2}, 1, func(t *testing.T, c *cluster) {
		c.split(1)
		c.padding, c.Timeout = 1_000_000, 5*time.Minute
		c.bond(0, 0, 40)
		c.bond(1, 1, 40)
		c.Reach(38, 0, 1)
		c.padding = 0
		c.unite(t)
		height := c.Height(0)
		c.Crash(0, 1)
		c.Start(0, 1)
		c.Agree(height, 0, 1)
	})
}

// Hundreds of full blocks must cross links of 100 Mbit/s.
func TestLongLoadedPartitionHealsWithinItsTransferTime(t *testing.T) {
	if !long.On() {
		t.Skip("needs -long")
	}
	const blockBytes, bytesPerSecond = 128 << 10, 100_000_000 / 8
	forking(t, "", plan{validators: 4}, 1, func(t *testing.T, c *cluster) {
		for _, m := range c.At {
			m.Link.BytesPerSecond = bytesPerSecond
		}
		c.split(2, 3)
		c.bond(0, 0, 3)
		c.bond(3, 3, 2)
		c.padding = blockBytes
		c.Sleep(14 * time.Minute)
		c.transfer = time.Duration(max(c.Height(0), c.Height(3))) * blockBytes * time.Second / bytesPerSecond
		if c.entry.Traits.Ticks { // Gasper asks a peer for one body at a time
			c.transfer += time.Duration(c.Height(0)) * 2 * delay
		}
		c.unite(t)
	})
}

// withholding is the network of a node that never answers a request for bodies.
type withholding struct{ *simnet.Node }

func (n withholding) Accept(ctx context.Context) (p2p.Incoming, error) {
	for {
		if in, err := n.Node.Accept(ctx); err != nil || !strings.Contains(in.Protocol, blockfetch.Protocol().Name) {
			return in, err
		}
	}
}

// Three validators build a chain each. Node 2 has the worst, and meets first a peer that sends only
// headers.
func TestRivalWithoutBodiesIsAbandoned(t *testing.T) {
	plan{protocol: "praos", validators: 3}.run(t, func(c *cluster) {
		c.Topology(func(from, to int) bool { return false })
		c.BeforeStart = func(i int, cfg *config) {
			if i == 0 {
				cfg.Network = withholding{cfg.Network.(*simnet.Node)}
			}
		}
		c.Start(0, 1, 2)
		c.Reach(0, 0, 1, 2)
		c.bond(0, 0, 40)
		c.bond(1, 1, 40)
		c.Sleep(12 * epochSlots * time.Second)
		c.Crash(2)
		c.At[2].Dial = []int{0, 1}
		c.Start(2)
		c.Reach(1, 2)
		c.LessOrEqual(c.timed(func() { c.Agree(1, 1, 2) }), healingMax)
		c.Positive(nodetest.Query(c, c.Node(2).Rollbacks))
		c.Sleep(healingMax)
		c.ErrorContains(c.At[2].Warned(node.ForkAbandoned), "has not arrived")
	})
}
