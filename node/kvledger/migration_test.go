package kvledger_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/stm"
)

func TestFailedMigrationExplainsTheStall(t *testing.T) {
	const cause = "App.Migrate to version 1: no such table"
	next := secondRelease()
	next.Previous, next.UpgradeAt = firstRelease(), 3
	next.Migrate = func(*kvledger.Context) error { return errors.New("no such table") }
	eachProtocol(t, func(t *testing.T, e catalog.Entry) {
		simulate(t, e.Name, 1, firstRelease(), func(n *network) {
			n.install(next, 0)
			n.Start(0)
			if e.Traits.Merges { // the block is decided already, so the node cannot wait for another
				require.ErrorContains(n, n.Ended(0), cause)
				return
			}
			n.Await(0, "the cause", func(tx *stm.Tx, r *replica) bool {
				c, _ := r.Health().Get(tx, health.NoQuorum)
				return strings.Contains(c.Cause, cause)
			})
		})
	})
}

func TestUpgradeHeightThatHasPassedHalts(t *testing.T) {
	late := secondRelease()
	late.Previous, late.UpgradeAt = firstRelease(), 6
	simulate(t, "tendermint", 1, firstRelease(), func(n *network) {
		n.haltAt[0] = 6
		n.Start(0)
		n.awaitHalt("no block after 6", 0)
		n.Stop(0)
		clear(n.haltAt)
		n.install(late, 0)
		n.Start(0)
		n.awaitHalt("UpgradeAt is 7 or more", 0)
		require.EqualValues(n, 6, n.Height(0))
		n.Stop(0)
		late.UpgradeAt++
		n.install(late, 0)
		n.Start(0)
		n.Reach(8, 0)
	})
}
