package stake

import (
	"bytes"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestWholeChainFitsInAHundredLines(t *testing.T) {
	lines := 0
	for _, name := range []string{"doc.go", "stake.go"} {
		source, err := os.ReadFile(name)
		require.NoError(t, err)
		lines += bytes.Count(source, []byte("\n"))
	}
	require.LessOrEqual(t, lines, 100)
}

func TestPayment(t *testing.T) {
	c := kvledgertest.New(t, App(), kvledger.Genesis{})
	alice, bob := kvledgertest.Key(4), kvledgertest.Key(5)
	receipt, err := c.Send(alice, Op{Send: &Payment{To: bob.Public(), Amount: 2e12}})
	require.NoError(t, err)
	require.Contains(t, receipt.Reason, "insufficient funds")
}

func TestUnderFaults(t *testing.T) {
	simulation := kvledgertest.Simulation[Op]{
		Next: func(r *rand.Rand, _ int) Op {
			return Op{Send: &Payment{To: kvledgertest.Key(r.IntN(8)).Public(), Amount: r.Uint64N(1e12)}}
		},
	}
	for _, e := range builtin.Catalog() {
		if e.Name == "tendermint" || long.On() {
			simulation.Protocols = catalog.Catalog{e}
			require.NoError(t, kvledgertest.Simulate(App(), simulation))
		}
	}
}
