package bank_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/kvledger/staking"
)

func fillReserves(c *kvledger.Context) error {
	return cmp.Or(bank.Mint(c, alice, 100), bank.Mint(c, bank.Reserved(staking.Staked), 100), bank.Mint(c, bank.Fees, 100))
}

// The pools stand for bank.Pool(x.Vault) with the names "staked" and "fees".
func TestSendersTextReachesNeitherTheStakeNorTheFees(t *testing.T) {
	for name, s := range map[string]struct {
		run     step
		refused bool
	}{
		"take stake":  {func(c *kvledger.Context) error { return bank.Send(c, staking.Staked, bob, 1) }, true},
		"burn stake":  {func(c *kvledger.Context) error { return bank.Burn(c, staking.Staked, 1) }, true},
		"pay stake":   {func(c *kvledger.Context) error { return bank.Send(c, alice, staking.Staked, 1) }, true},
		"mint stake":  {func(c *kvledger.Context) error { return bank.Mint(c, staking.Staked, 1) }, true},
		"take fees":   {func(c *kvledger.Context) error { return bank.Send(c, bank.Fees, bob, 1) }, true},
		"burn fees":   {func(c *kvledger.Context) error { return bank.Burn(c, bank.Fees, 1) }, true},
		"pay fees":    {func(c *kvledger.Context) error { return bank.Send(c, alice, bank.Fees, 1) }, false},
		"refund fees": {func(c *kvledger.Context) error { return bank.Send(c, bank.Reserved(bank.Fees), bob, 1) }, false},
	} {
		for _, rules := range []uint32{1, 2} { // blocks under Rules 1 must replay
			c := newChain(t, rules, fillReserves, s.run)
			for i, refused := range []bool{false, s.refused && rules == 2} {
				receipt, err := c.Send(kvledgertest.Key(0), struct{ Step int }{i})
				require.NoError(t, err)
				require.Equal(t, refused, receipt.Failure != "", "%s under Rules %d: %s", name, rules, receipt.Reason)
			}
		}
	}
}

func TestBeginPaysOutTheFees(t *testing.T) {
	c := kvledgertest.New(t, kvledger.App[deposit]{
		Name: "fees", Rules: 2, Tables: bank.Tables(), Execute: payIn,
		Init:  func(c *kvledger.Context, _ kvledger.Genesis) error { return fillReserves(c) },
		Begin: func(c *kvledger.Context) error { return bank.Send(c, bank.Fees, bob, bank.Balance(c, bank.Fees)) },
	}, kvledger.Genesis{})
	c.Advance(time.Second)
	c.View(func(c *kvledger.Context) { require.EqualValues(t, 100, bank.Balance(c, bob)) })
}
