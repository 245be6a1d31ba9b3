package golden

import (
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

const poolsSuffix = ".pools"

// The names that Pool.For derives are keys of the state, so they decide its root.
func TestReleasedChainsWithPools(t *testing.T) { requireSamples(t, poolsSuffix, poolSamples(t)) }

func TestRecordChainsWithPools(t *testing.T) {
	if *recordTo == "" {
		t.Skip("needs -record")
	}
	save(t, "chains"+poolsSuffix, encodeSamples(poolSamples(t)))
}

type vaultDeposit struct{ Vault string }

// poolSamples pays into vaults whose names need escapes. A block's body holds the events and the state root.
func poolSamples(t *testing.T) map[string]string {
	const vaults bank.Pool = "vaults"
	app := kvledger.App[vaultDeposit]{
		Name:    "vaults",
		Rules:   1,
		Tables:  bank.Tables(),
		Execute: func(c *kvledger.Context, x vaultDeposit) error { return bank.Mint(c, vaults.For(x.Vault), 7) },
	}
	c := kvledgertest.New(t, app, kvledger.Genesis{})
	samples := map[string]string{}
	for _, name := range []string{"acme", "", "a/b", "a%2Fb", "Ä b?"} {
		receipt, err := c.Send(kvledgertest.Key(0), vaultDeposit{Vault: name})
		require.NoError(t, err, name)
		require.Empty(t, receipt.Reason, name)
		samples[fmt.Sprint("block", c.Block().Header.BlockNo())] = hex.EncodeToString(c.Block().Body)
	}
	return samples
}
