// Command rentals runs a chain with a view, struct keys, times and durations.
package main

import (
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
)

type (
	rental struct {
		Term  time.Duration
		Until time.Time
	}
	lease struct {
		Tenant sign.PublicKey
		ID     chain.Hash
	}
	locker struct {
		Room   string
		Number int
		Corner [2]uint16
	}
	tenant struct{ Tenant sign.PublicKey }
)

const (
	leases  kvledger.Table[lease, rental]  = "leases"
	lockers kvledger.Table[locker, uint64] = "lockers"

	rented kvledger.View[tenant, []rental] = "rented"
)

func main() {
	app := kvledger.App[rental]{
		Name: "rentals", Rules: 2, Tables: []kvledger.Queryable{leases, lockers},
		Views: []kvledger.ViewHandler{rented.Handle(0, rentalsOf)},
		Begin: func(c *kvledger.Context) error {
			for _, room := range []string{"a", "a\x00\x01", "\xff"} {
				for number := -1; number < 119; number++ {
					lockers.Set(c, locker{room, number, [2]uint16{1, 2}}, uint64(c.Height))
				}
			}
			return nil
		},
		Execute: func(c *kvledger.Context, x rental) error {
			leases.Set(c, lease{c.Sender, c.TxHash}, x)
			return nil
		},
	}
	testnet.Main(app.Spec())
}

func rentalsOf(c *kvledger.Context, t tenant) (all []rental, _ error) {
	for _, r := range leases.Prefix(c, lease{Tenant: t.Tenant}, 1) {
		all = append(all, r)
	}
	return all, nil
}
