package kvledger_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/stm"
)

func TestFailedMigrationExplainsTheStall(t *testing.T) {
	next := secondRelease()
	next.Previous, next.UpgradeAt = firstRelease(), 3
	next.Migrate = func(*kvledger.Context) error { return errors.New("no such table") }
	eachProtocol(t, func(t *testing.T, e catalog.Entry) {
		if e.Traits.Merges {
			t.Skip("the node stops with the error")
		}
		simulate(t, e.Name, 1, firstRelease(), func(n *network) {
			n.install(next, 0)
			n.Start(0)
			n.Await(0, "the cause", func(tx *stm.Tx, r *replica) bool {
				c, _ := r.Health().Get(tx, health.NoQuorum)
				return strings.Contains(c.Cause, "App.Migrate to version 1: no such table")
			})
		})
	})
}
