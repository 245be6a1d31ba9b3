package traffic

import (
	"fmt"
	"testing"

	"github.com/synodkit/synod/internal/long"
)

// Every byte on the network counts, including votes and announcements.
func TestATransactionCrossesEachLinkAboutOnce(t *testing.T) {
	protocols := []string{"tendermint", "mysticeti", "bullshark", "jolteon", "modsmart", "smartbft", "algorand", "icc", "gasper"}
	validators := long.N(4, 10)
	for _, protocol := range protocols[:long.N(2, len(protocols))] {
		for _, size := range []int{250, 32_000} {
			t.Run(fmt.Sprint(protocol, "/", size), func(t *testing.T) {
				simulate(t, protocol, validators, func(c *cluster) {
					c.boot()
					c.reset()
					before := c.Net.TotalBytesSent()
					c.load(5, 225_000/size, size)
					c.drain()
					copies := float64(c.Net.TotalBytesSent()-before) / float64(c.included()*size*(validators-1))
					t.Logf("%.2f copies per receiver; bytes: %v", copies, c.bytes)
					c.LessOrEqual(copies, 1.2+45*float64(validators)/float64(size))
				})
			})
		}
	}
}

func TestIdleTendermintMessages(t *testing.T) {
	const blocks = 40
	simulate(t, "tendermint", 4, func(c *cluster) {
		c.boot()
		c.Reach(5, 0)
		c.reset()
		c.Reach(5+blocks, 0)
		total := 0
		for _, n := range c.messages {
			total += n
		}
		t.Logf("%.1f messages per block; in all: %v", float64(total)/blocks, c.messages)
		c.LessOrEqual(total, 36*blocks)
	})
}
