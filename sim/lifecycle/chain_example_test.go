package lifecycle_test

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/sim/lifecycle"
)

type guestOp struct { // Exactly one field is set.
	Enter *struct{ Name string }
	Stake *struct{ Weight uint64 }
}

const guests kvledger.Table[string, int64] = "guests"

func guestBook() kvledger.App[guestOp] {
	tables := []kvledger.Queryable{guests}
	return kvledger.App[guestOp]{Name: "guests", Rules: 2, Tables: tables, Execute: func(c *kvledger.Context, x guestOp) error {
		if x.Stake != nil {
			return c.SetWeight(c.Sender, x.Stake.Weight)
		}
		guests.Set(c, x.Enter.Name, c.Time.Unix())
		return nil
	}}
}

func guestChain() lifecycle.Application {
	return lifecycle.Chain[kvledger.State, kvledger.Tx]{
		Releases: []spec.Ledger[kvledger.State, kvledger.Tx]{guestBook().Spec(guests)},
		Stake: func(have, want uint64) lifecycle.Call {
			return lifecycle.Call{Action: "stake", Args: spec.Args{"weight": strconv.FormatUint(want, 10)}}
		},
	}
}

// A ledger lives through one seed under Tendermint. A program would pass the same description to
// lifecycle.Main.
func ExampleChain() {
	args := []string{"--subject", "guests/tendermint", "--episodes", "2"}
	fmt.Println(lifecycle.Run(context.Background(), args, io.Discard, guestChain()))
	// Output: <nil>
}
