package ledger

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestNameBelongsToItsFirstClaimant(t *testing.T) {
	c := kvledgertest.New(t, App(), kvledger.Genesis{})
	alice := kvledgertest.Key(4)
	receipt, err := c.Send(alice, Op{Claim: &Claim{Name: "home"}})
	require.NoError(t, err)
	require.Empty(t, receipt.Reason)

	bob := kvledgertest.Key(5)
	for name, reason := range map[string]string{"home": "is taken", "": "want 1 to 64"} {
		receipt, err = c.Send(bob, Op{Claim: &Claim{Name: name}})
		require.NoError(t, err)
		require.Contains(t, receipt.Reason, reason)
	}
	c.View(func(c *kvledger.Context) {
		owner, _ := Names.Get(c, "home")
		require.Equal(t, alice.Public(), owner)
	})
}

// Four simulated nodes must agree on every block, despite power losses and partitions.
func TestNodesAgree(t *testing.T) {
	simulation := kvledgertest.Simulation[Op]{
		// The Context shows the tables, so that an action can refer to what exists.
		NextOn: func(_ *kvledger.Context, r *rand.Rand, _ int) Op {
			return Op{Claim: &Claim{Name: fmt.Sprint("name", r.IntN(100))}}
		},
		Report: t.Output(), // the successes of each action
	}
	simulation.Protocols = builtin.Catalog().Where(func(e catalog.Entry) bool { return e.Name == "tendermint" })
	require.NoError(t, kvledgertest.Simulate(App(), simulation))
}
