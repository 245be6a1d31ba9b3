package staking_test

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/staking"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

// A delegator shares a validator's reward, and then its punishment.
func Example() {
	voting, owner, delegator := sign.KeyFromSeed([32]byte{1}).Public(), sign.PublicKey{2}, sign.PublicKey{3}
	terms := staking.Params{Unit: 100, Seats: 10, Period: 60, Unbonding: 86400, Reward: 40, Slash: 5000}
	type bond struct{ Tokens uint64 }
	app := kvledger.App[bond]{
		Name: "example", Rules: 2, Tables: staking.Tables(), Begin: terms.Begin, Punish: terms.Punish,
		Init: func(c *kvledger.Context, _ kvledger.Genesis) error {
			return terms.Init(c, func(sign.PublicKey) sign.PublicKey { return owner })
		},
		Execute: func(c *kvledger.Context, x bond) error { return terms.Bond(c, voting, x.Tokens) },
	}
	g := chain.Genesis{Network: "example", Start: time.Unix(2e9, 0).UTC(), SlotLength: time.Second, Keys: [][]byte{voting[:]}}
	cfg, err := app.Open(context.Background(), spec.Node{Genesis: g, Store: store.NewMemory()})
	if err != nil {
		panic(err)
	}
	_ = cfg.Initial.View(func(c *kvledger.Context) error { // a view discards its changes
		show := func(step string, err error) {
			v, _ := staking.Validators.Get(c, voting)
			d, _ := staking.Delegations.Get(c, staking.Pair{Delegator: delegator, Validator: voting})
			fmt.Println(step, v.Bonded.Value(d.Bonded), err)
		}
		c.Sender = delegator
		show("funded", bank.Mint(c, delegator, 300))
		show("bonded", app.Execute(c, bond{300}))
		c.Time = c.Time.Add(time.Minute)
		show("rewarded", app.Begin(c))
		show("slashed", app.Punish(c, voting))
		return nil
	})
	// Output:
	// funded 0 <nil>
	// bonded 300 <nil>
	// rewarded 330 <nil>
	// slashed 165 <nil>
}
