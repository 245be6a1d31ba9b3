package builtin_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

func TestSelectDecidesWhatEveryProtocolProposes(t *testing.T) {
	for _, e := range builtin.Catalog() {
		if !long.Runs(e.Name, "leaderschedule", "tendermint") {
			continue
		}
		t.Run(e.Name, func(t *testing.T) {
			simulateWords(t, e, func(c *wordCluster) {
				supplying := stm.NewVar(false)
				c.Tune = func(i int, cfg *node.Config[string, string], engine *catalog.EngineConfig) {
					engine.Idle, cfg.BodyBytesMax, cfg.Supplies = time.Hour, 100, supplying.Get
					cfg.Select = func(p node.Proposal[string, string]) [][]byte {
						own := fmt.Appendf(nil, "own%d/%d", i, p.Slot)
						txs := [][]byte{nil, []byte("not one"), bytes.Repeat([]byte("x"), 101), own, own}
						for _, e := range p.Pending {
							if e.X != "withheld" {
								txs = append(txs, e.Raw)
							}
						}
						return txs
					}
				}
				c.Start(c.All()...)
				c.Sleep(3 * time.Second)
				supplying.Store(c.Ctx, true)
				c.Await(0, "supplied words", func(tx *stm.Tx, n *wordNode) bool { return strings.Count(n.Selection(tx).State, "own") >= 5 })
				c.Submit(1, []byte("withheld"))
				c.Include(1, []byte("chosen"))
				c.Reach(c.Height(1)+3, c.All()...)
				state := nodetest.Query(c, c.Node(0).Selection).State
				require.NotRegexp(c, "withheld|not|xxx", state)
				if e.Traits.Merges { // nobody waits for another validator to propose its words
					require.GreaterOrEqual(c, strings.Count(state, "own"), 2*int(c.Height(0)))
				}
				c.Unblamed(c.All()...)
			})
		})
	}
}
