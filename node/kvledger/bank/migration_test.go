package bank_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/kvledger/staking"
)

const owners kvledger.Table[string, sign.PublicKey] = "owners"

func poolsToVaults(c *kvledger.Context) error {
	const transit bank.Pool = "transit"
	type vault struct {
		name   string
		owner  sign.PublicKey
		pool   bank.Pool
		tokens uint64
	}
	var all []vault
	for name, owner := range owners.All(c) {
		pool := bank.Pool(name) //determinism:ok the version before has used this name
		// Also skip each constant pool of your own.
		if pool != bank.Fees && pool != staking.Staked {
			all = append(all, vault{name, owner, pool, bank.Balance(c, pool)})
		}
	}
	for _, v := range all { // first empty all, since one's old pool may be another's new one
		if err := bank.Send(c, v.pool, transit, v.tokens); err != nil {
			return err
		}
	}
	for _, v := range all {
		err := c.Try(func() error { return bank.Send(c, transit, vaults.For(v.name), v.tokens) })
		if err != nil { // the new name is too long
			err = bank.Send(c, transit, v.owner, v.tokens)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// A stranger has opened vaults whose names spoil a plain transfer from each old pool to its new one.
func TestMigrationToForKeepsAllTokens(t *testing.T) {
	const funds, stake, fees = 10_000, 500, 70
	owner, stranger := kvledgertest.Key(4), kvledgertest.Key(5)
	tooLong := strings.Repeat("/", 90)
	before := kvledger.App[deposit]{
		Name: "vaults", Rules: 1, Tables: append(bank.Tables(), owners),
		Init: func(c *kvledger.Context, _ kvledger.Genesis) error {
			require.NoError(t, bank.Mint(c, owner.Public(), funds))
			require.NoError(t, bank.Mint(c, stranger.Public(), funds))
			require.NoError(t, bank.Mint(c, staking.Staked, stake))
			return bank.Mint(c, bank.Fees, fees)
		},
		Execute: func(c *kvledger.Context, x deposit) error {
			owners.Set(c, x.Vault, c.Sender)
			return bank.Send(c, c.Sender, bank.Pool(x.Vault), x.Amount)
		},
	}
	old := kvledgertest.New(t, before, kvledger.Genesis{})
	open := func(key sign.PrivateKey, name string, tokens uint64) {
		receipt, err := old.Send(key, deposit{name, tokens})
		require.NoError(t, err)
		require.Empty(t, receipt.Failure)
	}
	open(owner, "acme", 1000)
	kept := []deposit{{"vaults/acme", 1}, {"vaults/zoo", 2}, {"zoo", 4}, {"transit", 8}, {"vaults/transit", 16}, {"", 32}, {"empty", 0}}
	for _, x := range kept {
		open(stranger, x.Vault, x.Amount)
	}
	open(stranger, tooLong, 64)
	open(stranger, "staked", 0)
	open(stranger, "fees", 0)

	after := before.Next()
	after.Rules = 2
	after.Execute = payIn
	after.Migrate = poolsToVaults
	old.View(func(c *kvledger.Context) { after.UpgradeAt = c.Height + 1 })
	upgraded := kvledgertest.Restart(old, after)
	upgraded.Advance(time.Second)
	upgraded.View(func(c *kvledger.Context) {
		require.EqualValues(t, 1000, bank.Balance(c, vaults.For("acme")))
		for _, x := range kept {
			require.Equal(t, x.Amount, bank.Balance(c, vaults.For(x.Vault)), x.Vault)
		}
		require.EqualValues(t, funds-63, bank.Balance(c, stranger.Public()), "it has the tokens of the long name again")
		require.EqualValues(t, stake, bank.Balance(c, staking.Staked))
		require.EqualValues(t, fees, bank.Balance(c, bank.Fees))
		require.Zero(t, bank.Balance(c, bank.Pool("transit")))
	})
}
