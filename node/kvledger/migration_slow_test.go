package kvledger_test

import (
	"fmt"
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

// migrateSlowly starts an upgrade to Rules 2 at block 5, and returns once block 4 is made. The result
// counts the runs of the migration.
func (n *network) migrateSlowly(running ...int) *int {
	return n.migrateSlowlyTo(secondRelease(), running...)
}

func (n *network) migrateSlowlyTo(next kvledger.App[op], running ...int) *int {
	runs := new(int)
	next.Previous, next.UpgradeAt = firstRelease(), 5
	next.Migrate = func(*kvledger.Context) error {
		*runs++
		return env.Sleep(n.Ctx, migrationTime)
	}
	n.install(next, n.All()...)
	n.Start(running...)
	n.Reach(4, 0)
	return runs
}

func TestMigrationRunsOnceOnAllNodesAtTheSameTime(t *testing.T) {
	for _, c := range []struct {
		protocol       string
		validators, up int
		haltMax        time.Duration
	}{
		{"tendermint", 4, 4, 75 * time.Second},
		{"tendermint", 4, 3, 90 * time.Second},
		{"tendermint", 13, 13, 90 * time.Second},
		{"jolteon", 4, 4, 90 * time.Second},
		{"modsmart", 4, 4, 90 * time.Second},
		{"smartbft", 4, 4, 90 * time.Second},
		{"algorand", 4, 4, 90 * time.Second},
		{"icc", 4, 4, 90 * time.Second},
		{"raft", 4, 4, 75 * time.Second},
	} {
		t.Run(fmt.Sprintf("%s/%d of %d", c.protocol, c.up, c.validators), func(t *testing.T) {
			if c.protocol != "tendermint" || c.validators > 4 {
				long.SkipUnlessWide(t)
			}
			simulate(t, c.protocol, c.validators, firstRelease(), func(n *network) {
				running := n.All()[:c.up]
				runs := n.migrateSlowly(running...)
				began := env.Now(n.Ctx)
				n.Timeout = 10 * migrationTime
				n.Reach(5, running...)
				halt := env.Since(n.Ctx, began)
				t.Logf("a migration of %v halts the chain for %v, and runs %d times", migrationTime, halt, *runs)
				require.LessOrEqual(n, halt, c.haltMax)
				require.Equal(n, c.up, *runs)
			})
		})
	}
}

// Under Rules 1 a proposer runs the migration and then the others do, so the halt cannot be under twice its time.
func TestSlowMigrationHaltsTheChainForFewRuns(t *testing.T) {
	for _, protocol := range []string{"tendermint", "jolteon", "modsmart", "smartbft", "algorand", "icc", "raft"} {
		if !long.Runs(protocol, "tendermint") {
			continue
		}
		t.Run(protocol, func(t *testing.T) {
			simulate(t, protocol, 4, firstRelease(), func(n *network) {
				n.migrateSlowlyUnderRules1()
				n.Timeout = 4 * migrationTime
				n.Reach(5, 0)
			})
		})
	}
}

func (n *network) migrateSlowlyUnderRules1() {
	n.Genesis.Ledger = firstRelease().Genesis(underRules0(funded(4)))
	n.migrateSlowlyTo(corrected(secondRelease()), n.All()...)
}

// Members that have timed the block hold up the round of a proposer that has not.
func TestSlowMigrationAmongManyValidators(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	simulate(t, "tendermint", 13, firstRelease(), func(n *network) {
		n.migrateSlowlyUnderRules1()
		n.Timeout = 7 * migrationTime
		n.Reach(5, 0)
	})
}

func TestNodeAdvisesWaitingForItsMigration(t *testing.T) {
	for _, protocol := range []string{"tendermint", "raft"} {
		simulate(t, protocol, 4, firstRelease(), func(n *network) {
			n.migrateSlowly(n.All()...)
			n.Sleep(migrationTime - time.Second)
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
			require.Equal(n, 4, advised, protocol)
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
