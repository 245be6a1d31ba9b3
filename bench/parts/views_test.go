//go:build unix

package parts

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

type (
	order struct {
		Item  string
		Price uint64
	}
	orderRange struct{ First, Count uint64 }
)

const (
	orders    kvledger.Table[uint64, order]      = "orders"
	orderList kvledger.View[orderRange, []order] = "list"
	orderSum  kvledger.View[orderRange, uint64]  = "sum"

	scattered = 97 // the distance between the orders of a sum, so that no listing holds them all
)

func listOrders(c *kvledger.Context, r orderRange) (found []order, _ error) {
	for _, o := range orders.Range(c, r.First, r.First+r.Count) {
		found = append(found, o)
	}
	return found, nil
}

func sumOrders(c *kvledger.Context, r orderRange) (sum uint64, _ error) {
	for i := range r.Count {
		o, _ := orders.Get(c, r.First+i*scattered)
		sum += o.Price
	}
	return sum, nil
}

func shop(entries uint64) kvledger.App[order] {
	return kvledger.App[order]{
		Name: "shop", Rules: 2, Tables: []kvledger.Queryable{orders},
		Views: []kvledger.ViewHandler{orderList.Handle(0, listOrders), orderSum.Handle(0, sumOrders)},
		Init: func(c *kvledger.Context, _ kvledger.Genesis) error {
			for i := range entries {
				orders.Set(c, i, order{fmt.Sprint("item ", i), i})
			}
			return nil
		},
		Charge:  func(*kvledger.Context) error { return nil },
		Execute: func(*kvledger.Context, order) error { return nil },
	}
}

// reading is one thing that a client wants, as the query of a view and as the queries of a table.
type reading struct {
	name, view string // view has a verb for the first key
	table      string // has a verb for a key
	queries    uint64 // of the table
}

func BenchmarkViews(b *testing.B) {
	const calls = 20
	readings := []reading{
		{"entry", `@sum/{"First":%d,"Count":1}`, "orders/%d", 1},
		{"page", `@list/{"First":%d,"Count":100}`, "orders:%d", 1},
		{"sum", `@sum/{"First":%d,"Count":10}`, "orders/%d", 10},
	}
	for _, entries := range []uint64{10_000, 100_000} {
		b.Run(fmt.Sprint("entries=", entries), func(b *testing.B) {
			app := shop(entries)
			c, l := kvledgertest.New(b, app, kvledger.Genesis{}), app.Spec()
			c.Advance(time.Second) // a proof needs a block
			requireFound := func(_ string, found bool, err error) {
				if !found || err != nil {
					b.Fatalf("found is %v, and the error is %v", found, err)
				}
			}
			for _, way := range []struct {
				name string
				ask  func(query string)
			}{
				{"plain", func(query string) { requireFound(l.Query(c.State(), query)) }},
				{"proven", func(query string) {
					requireFound(l.VerifyQuery(c.Genesis(), c.Block(), query, must(l.ProveQuery(c.State(), query))))
				}},
			} {
				turn := func(format string, queries uint64) func() {
					return func() {
						for range calls {
							first := rand.N(entries - 10*scattered)
							for i := range queries {
								way.ask(fmt.Sprintf(format, first+i*scattered))
							}
						}
					}
				}
				for _, r := range readings {
					b.Run(way.name+"/"+r.name, func(b *testing.B) {
						view, table := turn(r.view, 1), turn(r.table, r.queries)
						alternate(b, calls, view, table)
						b.ReportMetric(testing.AllocsPerRun(1, view)/calls, "allocs/call")
						b.ReportMetric(testing.AllocsPerRun(1, table)/calls, "baseline-allocs/call")
					})
				}
			}
		})
	}
}
