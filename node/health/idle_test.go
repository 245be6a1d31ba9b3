package health_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/stm"
)

// simulateIdle starts four validators and a full node that wait for transactions, and get none.
func simulateIdle(t *testing.T, protocol string, idle time.Duration, script func(network)) {
	simulate(t, protocol, 4, 1, func(n network) {
		n.Timeout = 3*idle + time.Minute
		n.Tune = func(_ int, _ *config, engine *catalog.EngineConfig) { engine.Idle = idle }
		n.Start(n.All()...)
		n.await("", n.All()...)
		script(n)
	})
}

func (n network) awaitAbsentWeight(limit time.Duration, want uint64) {
	n.Within(limit, fmt.Sprint("absent weight ", want), func(tx *stm.Tx) bool {
		return n.Running(tx, 0).Participation(tx).Weight(health.PresenceAbsent) == want
	}, 0)
}

func TestAQuietChainStaysReadyAndNamesAnAbsentValidator(t *testing.T) {
	for _, entry := range builtin.Catalog() {
		byDefault := entry.Name == "tendermint" || entry.Name == "raft"
		if entry.Traits.Forks || !byDefault && !long.On() {
			continue
		}
		for _, idle := range []time.Duration{5 * time.Second, 20 * time.Second} {
			t.Run(fmt.Sprint(entry.Name, "/", idle), func(t *testing.T) {
				simulateIdle(t, entry.Name, idle, func(n network) {
					n.stayHealthy(2*int(idle.Seconds())+5, n.All()...)
					n.Crash(3)
					n.awaitAbsentWeight(30*time.Second, 1) // ten turns would take a minute or more
					n.Start(3)
					n.await("", n.All()...)
				})
			})
		}
	}
}

func TestALongWaitHidesNoStallWhileATransactionIsPending(t *testing.T) {
	for _, protocol := range []string{"tendermint", "raft"} {
		simulate(t, protocol, 4, 1, func(n network) {
			n.Tune = func(_ int, cfg *config, engine *catalog.EngineConfig) {
				cfg.Ledger, engine.Idle = cfg.Ledger.(coin.Ledger).WithNonceQueue(), time.Hour
			}
			transfer := func(nonce uint64) []byte {
				return coin.Sign(nodetest.Key(0), n.Genesis.Hash(), coin.Transfer{To: nodetest.Address(1), Amount: 1, Fee: 1, Nonce: nonce}).Bytes()
			}
			n.Start(n.All()...)
			n.Sleep(time.Second)
			n.Include(0, transfer(0))
			n.Submit(0, transfer(3)) // behind a gap
			n.stayHealthy(30, 0)
			n.Include(0, transfer(1)) // the pause before it is no part of its wait
			n.stayHealthy(2, 0)

			n.Crash(2, 3)
			n.Submit(0, transfer(2))
			n.Within(25*time.Second, "a stall", n.Node(0).Stalled, 0) // the audit may need 20 slots
			require.False(n, n.await(health.NoQuorum, 0).Warning)
			n.Start(2, 3)
			n.await("", 0)
		})
	}
}

func TestAValidatorThatReturnsDuringALongWaitIsNotAbsent(t *testing.T) {
	simulateIdle(t, "tendermint", 3*time.Minute, func(n network) {
		height := n.Height(0)
		n.Crash(3)
		n.awaitAbsentWeight(30*time.Second, 1)
		n.Start(3)
		n.awaitAbsentWeight(30*time.Second, 0)
		require.Equal(n, height, n.Height(0), "it has had no turn")
		require.EqualValues(n, 4, nodetest.Query(n, n.Node(0).Participation).Weight(health.PresenceActive))
	})
}

func TestAPeerThatDiscoveryDropsIsNotAbsent(t *testing.T) {
	simulate(t, "tendermint", 8, 3, func(n network) {
		n.Timeout = 5 * time.Minute
		n.Tune = func(_ int, cfg *config, engine *catalog.EngineConfig) {
			engine.Idle = time.Minute
			cfg.Targets = governor.Targets{Known: 10, Established: 2, Churn: 20 * time.Second}
		}
		n.Topology(func(_, to int) bool { return to == 0 })
		n.Start(n.All()...)
		n.Reach(1, n.All()...)
		for range 90 {
			n.Sleep(time.Second)
			for _, i := range n.All() {
				require.Zero(n, nodetest.Query(n, n.Node(i).Participation).Weight(health.PresenceAbsent), "node %d", i)
			}
		}
	})
}
