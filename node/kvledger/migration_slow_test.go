package kvledger_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/stm"
)

const migrationTime = time.Minute

// migrateSlowly starts an upgrade at block 5, and returns once block 4 is made.
func (n *network) migrateSlowly() {
	next := secondRelease()
	next.Previous, next.UpgradeAt = firstRelease(), 5
	next.Migrate = func(*kvledger.Context) error { return env.Sleep(n.Ctx, migrationTime) }
	n.install(next, n.All()...)
	n.Start(n.All()...)
	n.Reach(4, 0)
}

// A proposer runs the migration and then the others do, so the halt cannot be under twice its time.
func TestSlowMigrationHaltsTheChainForFewRuns(t *testing.T) {
	for _, protocol := range []string{"tendermint", "jolteon", "modsmart", "smartbft", "algorand", "icc", "raft"} {
		if !long.Runs(protocol, "tendermint") {
			continue
		}
		t.Run(protocol, func(t *testing.T) {
			simulate(t, protocol, 4, firstRelease(), func(n *network) {
				n.migrateSlowly()
				n.Timeout = 4 * migrationTime
				n.Reach(5, 0)
			})
		})
	}
}

// Members that have timed the block hold up the round of a proposer that has not.
func TestSlowMigrationAmongManyValidators(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "tendermint", 13, firstRelease(), func(n *network) {
		n.migrateSlowly()
		n.Timeout = 7 * migrationTime
		n.Reach(5, 0)
	})
}

func TestNodeAdvisesWaitingForItsMigration(t *testing.T) {
	for _, protocol := range []string{"tendermint", "raft"} {
		simulate(t, protocol, 4, firstRelease(), func(n *network) {
			n.migrateSlowly()
			n.Sleep(migrationTime + migrationTime/2)
			advised := 0
			for _, i := range n.All() {
				remedy := nodetest.Query(n, func(tx *stm.Tx) string {
					c, _ := n.Running(tx, i).Health().Get(tx, health.NoQuorum)
					return c.Remedy
				})
				if strings.HasPrefix(remedy, "wait, since a restart discards") {
					advised++
				}
			}
			require.GreaterOrEqual(n, advised, 3, "%s: all but a leader that has done its part", protocol)
		})
	}
}

// The quorum needs the paused validator. For one of the three, the next round is that of the dead
// validator, and costs a whole timeout.
func TestPauseDuringABuildIsNoSlowBlock(t *testing.T) {
	for paused := range 3 {
		var work func() error
		app := firstRelease()
		app.Begin = func(*kvledger.Context) error { return work() }
		simulate(t, "tendermint", 4, app, func(n *network) {
			work = func() error { return env.Sleep(n.Ctx, 100*time.Millisecond) }
			n.Start(0, 1, 2)
			n.Await(paused, "a build", func(tx *stm.Tx, r *replica) bool {
				s, _ := r.Consensus(tx)
				return s.Waiting == "the application to prepare a payload"
			})
			n.Sleep(50 * time.Millisecond)
			n.Must(n.At[paused].Pause(n.Ctx))
			n.Sleep(3 * time.Minute)
			n.Must(n.At[paused].Resume(n.Ctx))
			n.Reach(n.Height(paused)+4, paused)
		})
	}
}
