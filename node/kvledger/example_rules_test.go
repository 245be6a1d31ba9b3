package kvledger_test

import (
	"fmt"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/store"
)

// scratch runs f on the tables of a new chain, and discards its changes.
func scratch(f func(*kvledger.Context)) {
	view(openBare(corrected(bank(nil)), kvledger.Genesis{}, store.NewMemory()).Initial, func(c *kvledger.Context) bool {
		f(c)
		return true
	})
}

// A running chain adopts Rules 2 in its next version.
func ExampleApp_Next() {
	const visits kvledger.Table[string, int64] = "visits"
	type visit struct{ Name string }
	running := kvledger.App[visit]{Name: "guests", Execute: func(c *kvledger.Context, v visit) error {
		visits.Set(c, v.Name, c.Time.Unix())
		return nil
	}}

	next := running.Next()
	next.Rules = 2
	next.Tables = []kvledger.Queryable{visits}
	next.UpgradeAt = 5000
	fmt.Println(next.Version, next.Spec().Tables)
	// Output: 1 [visits]
}

func ExampleContext_Try() {
	const stock kvledger.Table[string, int] = "stock"
	scratch(func(c *kvledger.Context) {
		stock.Set(c, "tea", 10)
		for _, ordered := range []int{4, 9, 5} {
			err := c.Try(func() error {
				left, _ := stock.Get(c, "tea")
				stock.Set(c, "tea", left-ordered)
				if left < ordered {
					return kvledger.Refusal("sold out")
				}
				return nil
			})
			left, _ := stock.Get(c, "tea")
			fmt.Println(left, err)
		}
	})
	// Output:
	// 6 <nil>
	// 6 sold out
	// 1 <nil>
}

func ExampleTable_Prefix() {
	type holding struct{ Owner, Token string }
	const holdings kvledger.Table[holding, uint64] = "holdings"
	scratch(func(c *kvledger.Context) {
		holdings.Set(c, holding{"alice", "silver"}, 20)
		holdings.Set(c, holding{"bob", "gold"}, 3)
		holdings.Set(c, holding{"alice", "gold"}, 1)
		for h, amount := range holdings.Prefix(c, holding{Owner: "alice"}, 1) {
			fmt.Println(amount, h.Token)
		}
	})
	// Output:
	// 1 gold
	// 20 silver
}

func ExampleTable_Backward() {
	const bids kvledger.Table[uint64, string] = "bids"
	scratch(func(c *kvledger.Context) {
		bids.Set(c, 10, "alice")
		bids.Set(c, 30, "bob")
		bids.Set(c, 20, "carol")
		for price, bidder := range bids.Backward(c, 10, 30) {
			fmt.Println(price, bidder)
		}
	})
	// Output:
	// 20 carol
	// 10 alice
}
