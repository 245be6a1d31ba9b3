//go:build wide

package traffic

import (
	"fmt"
	"testing"

	"github.com/synodkit/synod/internal/long"
)

// checkCopies counts every byte on the network while run runs, including votes and announcements.
func (c *cluster) checkCopies(t *testing.T, size int, limit float64, run func()) {
	c.reset()
	sent, included := c.Net.TotalBytesSent(), c.included()
	run()
	copies := float64(c.Net.TotalBytesSent()-sent) / float64((c.included()-included)*size*(len(c.At)-1))
	t.Logf("%.2f copies per receiver; bytes: %v", copies, c.bytes)
	c.LessOrEqual(copies, limit)
}

func copiesMax(validators, size int) float64 { return 1.2 + 45*float64(validators)/float64(size) }

// Some transactions are still on their way when their block arrives.
func TestCopiesUnderAnEvenLoad(t *testing.T) {
	const size = 250
	validators := long.N(4, 10)
	for _, protocol := range []string{"tendermint", "mysticeti"} {
		t.Run(protocol, func(t *testing.T) {
			simulate(t, protocol, validators, func(c *cluster) {
				c.boot()
				c.checkCopies(t, size, copiesMax(validators, size), func() {
					c.load(5, 900, size)
					c.drain()
				})
			})
		})
	}
}

func TestCopiesWithABacklog(t *testing.T) {
	cases := []struct {
		protocol string
		size     int
	}{
		{"tendermint", 32_000}, {"tendermint", 250}, {"mysticeti", 32_000}, {"jolteon", 32_000}, {"modsmart", 32_000},
		{"smartbft", 32_000}, {"algorand", 32_000}, {"icc", 32_000}, {"gasper", 32_000},
	}
	validators := long.N(4, 10)
	for _, x := range cases[:long.N(1, len(cases))] {
		t.Run(fmt.Sprint(x.protocol, "/", x.size), func(t *testing.T) {
			simulate(t, x.protocol, validators, func(c *cluster) {
				c.boot()
				c.saturate(10, x.size)
				c.checkCopies(t, x.size, copiesMax(validators, x.size), func() { c.saturate(15, x.size) })
			})
		})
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
