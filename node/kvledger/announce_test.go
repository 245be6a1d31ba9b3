package kvledger_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/stm"
)

// upgradeWarning returns the zero Condition if a node has none.
func (n *network) upgradeWarning(i int) health.Condition {
	monitor := n.Node(i).Health()
	return nodetest.Query(n, func(tx *stm.Tx) health.Condition {
		c, _ := monitor.Get(tx, health.UpgradeNeeded)
		return c
	})
}

func TestNodeWarnsOfAnUpgradeThatItLacks(t *testing.T) {
	at := func(height chain.BlockNo) func(*kvledger.Context) error {
		return func(c *kvledger.Context) error { return c.Upgrade(1, height) }
	}
	old := bank(scripts{"schedule": at(987), "move": at(988), "cancel": at(0)})
	eachProtocol(t, func(t *testing.T, e catalog.Entry) {
		simulate(t, e.Name, 4, old, func(n *network) {
			order := func(script string) {
				n.send(0, run(script))
				n.Reach(n.Height(0)+3, n.All()...)
			}
			n.install(old.Next(), 1)
			n.Start(n.All()...)
			n.Reach(3, n.All()...)
			require.Zero(n, n.upgradeWarning(0))

			order("schedule")
			require.Contains(n, n.upgradeWarning(0).Cause, "block 987 needs version 1 of "+old.Name)
			require.Zero(n, n.upgradeWarning(1), "it has the release")
			n.Await(0, "readiness", func(tx *stm.Tx, r *replica) bool { return r.Health().Ready(tx) == nil })

			n.Stop(2)
			n.Start(2)
			order("move")
			require.Contains(n, n.upgradeWarning(2).Cause, "block 988")

			order("cancel")
			require.Zero(n, n.upgradeWarning(0))
		})
	})
}

func TestHaltReplacesTheWarning(t *testing.T) {
	simulate(t, "tendermint", 1, firstRelease(), func(n *network) {
		n.Start(0)
		n.Reach(1, 0)
		n.send(0, run("upgrade"))
		n.Reach(upgradeAt-3, 0)
		require.NotZero(n, n.upgradeWarning(0))
		n.awaitHalt("needs version 1", 0)
		require.Zero(n, n.upgradeWarning(0))
	})
}

// announcing has no optional interface but the one that announces upgrades.
type announcing struct {
	node.Ledger[kvledger.State, kvledger.Tx]
	node.UpgradingLedger[kvledger.State]
}

func TestLedgerThatHaltsInApplyCanWarn(t *testing.T) {
	simulate(t, "tendermint", 1, firstRelease(), func(n *network) {
		n.BeforeStart = func(i int, cfg *config) {
			n.configure(i, cfg)
			cfg.Ledger = announcing{cfg.Ledger, cfg.Ledger.(node.UpgradingLedger[kvledger.State])}
		}
		n.Start(0)
		n.Reach(1, 0)
		n.send(0, run("upgrade"))
		n.Reach(upgradeAt-3, 0)
		require.NotZero(n, n.upgradeWarning(0))
		n.awaitHalt("needs version 1", 0)
	})
}
