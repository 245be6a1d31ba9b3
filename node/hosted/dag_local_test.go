package hosted_test

import (
	"fmt"
	"testing"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
)

// unableToParse fails on the word "b", for a reason of its own machine.
type unableToParse struct{ words }

func (l unableToParse) Parse(raw []byte) (string, error) {
	if string(raw) == "b" {
		return "", fmt.Errorf("%w: read error", ledger.ErrLocal)
	}
	return l.words.Parse(raw)
}

// The other nodes take the transaction, so a block without it would be a fork in this node's store.
func TestDAGNodeDerivesNoBlockAfterALocalFailureOfParse(t *testing.T) {
	simulateWords(t, "bullshark", quickLinks, func(c *wordCluster) {
		failing := true
		c.change = func(i int, cfg *wordConfig, engine *hosted.Config) {
			engine.SnapshotEvery, cfg.Retain = 0, 0
			if i == 4 && failing {
				cfg.Ledger = unableToParse{}
			}
		}
		c.Start(0, 1, 2, 3, 4)
		c.Reach(1, 0, 4)
		c.Include(0, []byte("a"))
		c.At[4].MayFail = true
		c.Include(0, []byte("b"))
		c.ErrorIs(c.Ended(4), ledger.ErrLocal)
		c.NotErrorIs(c.Ended(4), node.ErrDiverged)

		c.Crash(4)
		failing = false
		c.Start(4)
		c.has(4, "a", "b")
	})
}
