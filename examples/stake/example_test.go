package stake_test

import (
	"fmt"

	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/node/kvledger"
)

// A new chain has the actions of version 1 from its first block, and one of its own.
func ExampleExtendV2() {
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
	terms := stake.TermsV2()
	app := stake.ExtendV2(terms, func(c *kvledger.Context, x op) error {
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
	for _, action := range app.Spec().Wallet.Actions {
		fmt.Print(action.Name, " ")
	}
	// Output: send bond unbond withdraw register retire unjail upgrade greet
}
