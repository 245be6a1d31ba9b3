package kvledger_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

type nameClaim struct{ Name string }

const nameOwners kvledger.Table[string, sign.PublicKey] = "names"

func claimName(c *kvledger.Context, x nameClaim) error {
	if _, taken := nameOwners.Get(c, x.Name); taken {
		return kvledger.Refusal("the name is taken")
	}
	nameOwners.Set(c, x.Name, c.Sender)
	c.Emit("claimed", x.Name)
	return nil
}

// An application is a transaction type and one function. testnet.Main(app.Spec()) would run it.
func Example() {
	app := kvledger.App[nameClaim]{Name: "names", Rules: 2, Tables: []kvledger.Queryable{nameOwners}, Execute: claimName}
	block, _ := firstBlock(app, nameClaim{"home"}, nameClaim{"home"})
	results, err := kvledger.ResultsOf(block)
	exitOn(err)
	fmt.Println(results.Receipts[0].Events[0].Kind)
	fmt.Println(results.Receipts[1].Failure+":", results.Receipts[1].Reason)
	// Output:
	// claimed
	// refused: the name is taken
}

func ExampleTable_Range() {
	app := kvledger.App[nameClaim]{Name: "names", Rules: 2, Tables: []kvledger.Queryable{nameOwners}, Execute: claimName}
	_, state := firstBlock(app, nameClaim{"pear"}, nameClaim{"fig"}, nameClaim{"apple"})
	exitOn(state.View(func(c *kvledger.Context) error {
		for name := range nameOwners.Range(c, "a", "p") {
			fmt.Println(name)
		}
		return nil
	}))
	// Output:
	// apple
	// fig
}

// A client that trusts only a block learns whether a name is taken.
func ExampleTable_Prove() {
	app := kvledger.App[nameClaim]{Name: "names", Rules: 2, Tables: []kvledger.Queryable{nameOwners}, Execute: claimName}
	block, state := firstBlock(app, nameClaim{"home"})
	for _, name := range []string{"home", "work"} {
		proof, err := nameOwners.Prove(state, name)
		exitOn(err)
		_, taken, err := nameOwners.Verify(block, name, proof)
		fmt.Println(name, taken, err)
	}
	// Output:
	// home true <nil>
	// work false <nil>
}

// firstBlock does the work of a node. A test would use package kvledgertest.
func firstBlock(app kvledger.App[nameClaim], claims ...nameClaim) (chain.Block, kvledger.State) {
	key := sign.KeyFromSeed([32]byte{1})
	public := key.Public()
	g := chain.Genesis{Network: "names", Start: time.Unix(2e9, 0).UTC(), SlotLength: time.Second, Keys: [][]byte{public[:]}}
	cfg, err := app.Open(context.Background(), spec.Node{Genesis: g, Store: store.NewMemory()})
	exitOn(err)
	var txs []kvledger.Tx
	for nonce, claim := range claims {
		raw, err := app.Sign(kvledger.Envelope{Genesis: g.Hash(), Key: key, Nonce: uint64(nonce)}, claim)
		exitOn(err)
		tx, err := cfg.Ledger.Parse(raw)
		exitOn(err)
		txs = append(txs, tx)
	}
	body := cfg.Ledger.Body(cfg.Initial, 1, txs)
	fields := chain.Fields{Slot: 1, BlockNo: 1, BodyHash: chain.HashOf(body), BodySize: uint32(len(body))}
	block := chain.Block{Header: chain.NewHeader(fields, nil), Body: body}
	state, err := cfg.Ledger.Apply(cfg.Initial, block)
	exitOn(err)
	return block, state
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
