//go:build wide

package stake_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
)

type stakeLedger interface {
	node.Ledger[kvledger.State, kvledger.Tx]
	node.SeatingLedger[kvledger.State]
	ledger.Staked[kvledger.State]
	ledger.Rooted[kvledger.State]
	ledger.Heartbeating[kvledger.State]
}

// censor leaves out the transactions of one key.
type censor struct {
	stakeLedger
	victim sign.PublicKey
}

func (l censor) Body(s kvledger.State, slot chain.Slot, txs []kvledger.Tx) []byte {
	return l.stakeLedger.Body(s, slot, slices.DeleteFunc(slices.Clone(txs), func(tx kvledger.Tx) bool {
		return bytes.Contains(l.stakeLedger.Body(s, slot, []kvledger.Tx{tx}), l.victim[:])
	}))
}

// The request timeouts are longer than Silence, so only the count of blocks can replace the leader.
func TestStableLeaderCannotHaveAValidatorJailed(t *testing.T) {
	entry, err := builtin.Catalog().Lookup("modsmart")
	require.NoError(t, err)
	setup := nodetest.Setup{Validators: 4, Engine: entry.Engine}
	require.NoError(t, nodetest.Simulate(1, setup, nodetest.Fixed(config{K: 32}), func(c *cluster) {
		leader := slices.MinFunc(c.All(), func(a, b int) int { return slices.Compare(c.Genesis.Keys[a], c.Genesis.Keys[b]) })
		victim := (leader + 1) % 4
		app := stake.AppV1()
		c.Genesis.Ledger = app.Genesis(kvledger.Genesis{EpochSlots: 1000})
		install(c, app)
		c.Tune = func(_ int, _ *config, engine *catalog.EngineConfig) { engine.Timeout = time.Minute }
		open := c.BeforeStart
		c.BeforeStart = func(i int, cfg *config) {
			open(i, cfg)
			if i == leader {
				cfg.Ledger = censor{cfg.Ledger.(stakeLedger), nodetest.Key(victim).Public()}
			}
		}
		c.Start(c.All()...)
		c.Reach(3, c.All()...)
		first := c.Status(victim).Leader
		c.Sleep(260 * time.Second)
		require.NotZero(c, weightOf(c, victim))
		require.NotEqual(c, first, c.Status(victim).Leader)
	}))
}
