package stake_test

import (
	"fmt"

	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/node/kvledger"
)

// A new chain has the actions of version 1 from its first block, and one of its own.
func ExampleExtend() {
	type op struct {
		Send     *stake.Payment
		Bond     *stake.Payment
		Unbond   *stake.Unbonding
		Withdraw *stake.Target
		Register *stake.Registration
		Retire   *stake.Target
		Unjail   *stake.Target
		Upgrade  *stake.Vote
		Greet    *struct{ Text string }
	}
	terms := stake.TermsV1()
	terms.Silence = 12 * 60 * 60
	app := stake.Extend(terms, func(c *kvledger.Context, x op) error {
		if x.Greet != nil {
			c.Emit("greeting", x.Greet.Text)
			return nil
		}
		return stake.ExecuteV1(c, terms, stake.OpV1{
			Send: x.Send, Bond: x.Bond, Unbond: x.Unbond, Withdraw: x.Withdraw,
			Register: x.Register, Retire: x.Retire, Unjail: x.Unjail, Upgrade: x.Upgrade,
		})
	})
	app.Name = "greetings"
	app.Rules = 2
	app.Heartbeat = 30
	for _, action := range app.Spec().Wallet.Actions {
		fmt.Print(action.Name, " ")
	}
	// Output: send bond unbond withdraw register retire unjail upgrade greet
}
