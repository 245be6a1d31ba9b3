package hosted_test

import (
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/hosted"
)

// The leader's blocks have no room for a transaction, but come on time.
func TestLeaderThatLeavesATransactionOutIsReplaced(t *testing.T) {
	simulate(t, "modsmart", func(c *cluster) {
		leader := slices.MinFunc([]int{0, 1, 2, 3}, func(a, b int) int { return slices.Compare(c.Genesis.Keys[a], c.Genesis.Keys[b]) })
		c.Tune = func(i int, cfg *config, h *hosted.Config) {
			h.Timeout = time.Second / 2
			if i == leader {
				cfg.BodyBytesMax = 16
			}
		}
		c.Start(0, 1, 2, 3)
		c.Reach(2, 0, 1, 2, 3)
		c.send((leader+1)%validators, 4, coin.Transfer{To: address(5), Amount: 1})
		c.Greater(int(nodetest.Query(c, c.Node(leader).Forged)), 7)
		c.Unblamed(0, 1, 2, 3)
	})
}

func TestLeaderIsNotBlamedBeforeTheGenesis(t *testing.T) {
	for _, name := range []string{"modsmart", "smartbft"} {
		simulate(t, name, func(c *cluster) {
			c.Genesis.Start = c.Genesis.Start.Add(time.Minute)
			c.Tune = func(_ int, _ *config, h *hosted.Config) { h.Timeout = time.Second / 2 }
			c.Start(0, 1, 2, 3)
			c.Sleep(time.Second)
			c.Submit(1, coin.Sign(key(4), c.Genesis.Hash(), coin.Transfer{To: address(5), Amount: 1, Fee: 1}).Bytes())
			leaders := map[int]bool{}
			for range 58 {
				c.Sleep(time.Second)
				leaders[c.Status(1).Leader] = true
			}
			c.Zero(nodetest.Query(c, c.Node(1).Tip).BlockNo)
			c.Len(leaders, 1)
			c.Reach(1, 0, 1, 2, 3)
		})
	}
}

// choosy is a ledger whose blocks hold no transfer of one amount, although Check accepts it.
type choosy struct{ coin.Ledger }

const omittedAmount = 7

func (l choosy) Body(s coin.State, slot chain.Slot, transfers []coin.Transfer) []byte {
	return l.Ledger.Body(s, slot, slices.DeleteFunc(slices.Clone(transfers), func(t coin.Transfer) bool { return t.Amount == omittedAmount }))
}

func TestLeaderIsNotBlamedForWhatEveryBodyOmits(t *testing.T) {
	simulate(t, "modsmart smartbft", func(c *cluster) {
		c.Tune = func(_ int, cfg *config, h *hosted.Config) {
			cfg.Ledger = choosy{cfg.Ledger.(coin.Ledger)}
			h.Timeout = time.Second / 2
		}
		c.Start(0, 1, 2, 3)
		c.Reach(2, 0, 1, 2, 3)
		c.Submit(1, coin.Sign(key(4), c.Genesis.Hash(), coin.Transfer{To: address(5), Amount: omittedAmount, Fee: 1}).Bytes())
		for range 20 * 20 { // a leader change takes several message delays
			c.Sleep(30 * time.Millisecond)
			c.Zero(c.Status(1).Round)
		}
	})
}
