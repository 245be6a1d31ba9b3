package kvledgertest_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

type (
	order struct{ ID chain.Hash }
	trade struct {
		Offer  *struct{}
		Buy    *order
		Cancel *order
	}
)

const offers kvledger.Table[chain.Hash, bool] = "offers"

func TestSimulateCountsEachAction(t *testing.T) {
	app := kvledger.App[trade]{Name: "market", Execute: func(c *kvledger.Context, x trade) error {
		if x.Offer != nil {
			offers.Set(c, c.TxHash, true)
		} else if _, found := offers.Get(c, x.Buy.ID); !found {
			return kvledger.Refusal("no such offer")
		}
		return nil
	}}
	tendermint, err := builtin.Catalog().Lookup("tendermint")
	require.NoError(t, err)
	simulate := func(s kvledgertest.Simulation[trade]) (string, error) {
		var report strings.Builder
		s.Protocols, s.Faults, s.Report = catalog.Catalog{tendermint}, 2, &report
		err := kvledgertest.Simulate(app, s)
		return report.String(), err
	}
	guess := func(_ *rand.Rand, sender int) trade {
		if sender%2 == 0 {
			return trade{Offer: &struct{}{}}
		}
		return trade{Buy: &order{}}
	}

	report, err := simulate(kvledgertest.Simulation[trade]{Next: guess})
	require.NoError(t, err)
	require.Regexp(t, `^offer: \d+ of \d+ succeeded\nbuy: none of \d+ succeeded: no such offer\ncancel: never sent\n$`, report)

	_, err = simulate(kvledgertest.Simulation[trade]{NextOn: func(_ *kvledger.Context, r *rand.Rand, sender int) trade { return guess(r, sender) }})
	require.ErrorContains(t, err, "action buy: none of")

	report, err = simulate(kvledgertest.Simulation[trade]{NextOn: func(c *kvledger.Context, _ *rand.Rand, _ int) trade {
		for id := range offers.All(c) {
			return trade{Buy: &order{id}}
		}
		return trade{Offer: &struct{}{}}
	}})
	require.NoError(t, err)
	require.Regexp(t, `buy: \d+ of \d+ succeeded`, report)

	_, err = simulate(kvledgertest.Simulation[trade]{})
	require.ErrorContains(t, err, "exactly one of Next and NextOn")
}

func TestCallFindsNondeterminism(t *testing.T) {
	const count kvledger.View[struct{}, uint64] = "count"
	next := counting()
	app := adder(counting())
	app.Views = []kvledger.ViewHandler{count.Handle(0, func(*kvledger.Context, struct{}) (uint64, error) { return next() })}
	seen := &recorder{TB: t}
	c := kvledgertest.New(seen, app, kvledger.Genesis{})
	c.Advance(0)
	_, _ = kvledgertest.Call(c, count, struct{}{})
	require.Contains(t, seen.failure, "not deterministic")
}
