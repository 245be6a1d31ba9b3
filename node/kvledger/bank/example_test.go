package bank_test

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

const vaults bank.Pool = "vaults"

type deposit struct {
	Vault  string
	Amount uint64
}

func payIn(c *kvledger.Context, x deposit) error {
	return bank.Send(c, c.Sender, vaults.For(x.Vault), x.Amount)
}

// A pool holds tokens on the application's terms. Here each vault has one, under a name that its user chooses.
func Example() {
	alice := sign.KeyFromSeed([32]byte{1}).Public()
	app := kvledger.App[deposit]{
		Name: "vaults", Rules: 2, Tables: bank.Tables(),
		Init:    func(c *kvledger.Context, _ kvledger.Genesis) error { return bank.Mint(c, alice, 100) },
		Execute: payIn,
	}
	g := chain.Genesis{Network: "vaults", Start: time.Unix(2e9, 0).UTC(), SlotLength: time.Second, Keys: [][]byte{alice[:]}}
	cfg, err := app.Open(context.Background(), spec.Node{Genesis: g, Store: store.NewMemory()})
	if err != nil {
		panic(err)
	}
	_ = cfg.Initial.View(func(c *kvledger.Context) error { // a view discards its changes
		c.Sender = alice
		fmt.Println(app.Execute(c, deposit{"fees", 70}))
		fmt.Println(app.Execute(c, deposit{"fees", 70}))
		fmt.Println(bank.Balance(c, alice), bank.Balance(c, vaults.For("fees")), bank.Balance(c, bank.Fees), bank.Supply(c))
		return nil
	})
	// Output:
	// <nil>
	// insufficient funds: the balance is 30, want 70
	// 30 70 0 100
}
