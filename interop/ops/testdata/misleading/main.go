// Command misleading runs a chain with stake whose events mislead a watcher of deposits.
package main

import (
	"fmt"
	"strings"

	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/staking"
	"github.com/synodkit/synod/node/testnet"
)

type op struct {
	Send    *stake.Payment
	Pretend *stake.Payment // emits the event of a payment
	Award   *stake.Payment // pays in the next block, after its events are truncated
	Take    *stake.Payment // debits another account
	Assign  *stake.Payment // makes To the owner of the first validator
	Slash   *struct{}      // punishes that validator
}

const awards kvledger.Table[struct{}, stake.Payment] = "awards"

func main() {
	terms := staking.Params{Unit: 1e6, Seats: 100, Period: 1, Reward: 1e5, Slash: 500, Commission: 1000, Unbonding: 86400}
	app := stake.Extend(terms, func(c *kvledger.Context, x op) error { return execute(c, terms, x) })
	app.Tables = append(app.Tables, awards)
	app.ChargeBySender = false
	app.Begin = func(c *kvledger.Context) error {
		if err := terms.Begin(c); err != nil {
			return err
		}
		return payAward(c)
	}
	testnet.Main(app.Spec())
}

func execute(c *kvledger.Context, terms staking.Params, x op) error {
	validator := c.Validators()[0].Key
	switch {
	case x.Send != nil:
		return bank.Send(c, c.Sender, x.Send.To, x.Send.Amount)
	case x.Pretend != nil:
		c.Emit("transfer", c.Sender.String(), x.Pretend.To.String(), fmt.Sprint(x.Pretend.Amount))
		return nil
	case x.Award != nil:
		awards.Set(c, struct{}{}, *x.Award)
		return nil
	case x.Take != nil:
		return bank.Burn(c, x.Take.To, x.Take.Amount)
	case x.Assign != nil:
		v, _ := staking.Validators.Get(c, validator)
		v.Owner = x.Assign.To
		staking.Validators.Set(c, validator, v)
		return nil
	}
	return terms.Punish(c, validator)
}

func payAward(c *kvledger.Context) error {
	award, due := awards.Get(c, struct{}{})
	if !due {
		return nil
	}
	awards.Delete(c, struct{}{})
	c.Emit("filler", strings.Repeat("x", kvledger.BlockEventBytesMax))
	if err := bank.Mint(c, bank.Pool("awards"), award.Amount); err != nil {
		return err
	}
	return bank.Send(c, bank.Pool("awards"), award.To, award.Amount)
}
