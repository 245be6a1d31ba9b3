package kvledgertest_test

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

type add struct{ Amount uint64 }

const totals kvledger.Table[string, uint64] = "totals"

// adder adds each amount to a total, together with the result of extra.
func adder(extra func() (uint64, error)) kvledger.App[add] {
	return kvledger.App[add]{Name: "adder", Execute: func(c *kvledger.Context, x add) error {
		total, _ := totals.Get(c, "all")
		more, err := extra()
		totals.Set(c, "all", total+x.Amount+more)
		return err
	}}
}

func counting() func() (uint64, error) {
	var calls uint64
	return func() (uint64, error) { calls++; return calls, nil }
}

func TestSimulateFindsFaultyApplications(t *testing.T) {
	tendermint, err := builtin.Catalog().Lookup("tendermint")
	require.NoError(t, err)
	s := kvledgertest.Simulation[add]{Protocols: catalog.Catalog{tendermint}, Faults: 1, Next: func(*rand.Rand, int) add { return add{1} }}
	correct := adder(func() (uint64, error) { return 0, nil })
	require.NoError(t, kvledgertest.Simulate(correct, s))
	require.ErrorContains(t, kvledgertest.Simulate(adder(counting()), s), "state root differs")
	require.ErrorContains(t, kvledgertest.Simulate(adder(func() (uint64, error) { return 0, io.EOF }), s), "no transaction has succeeded")
	s.Invariant = func(c *kvledger.Context) error {
		if total, _ := totals.Get(c, "all"); total > 3 {
			return errors.New("too much")
		}
		return nil
	}
	require.ErrorContains(t, kvledgertest.Simulate(correct, s), "too much")
}

type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestChainFindsNondeterminism(t *testing.T) {
	seen := &recorder{TB: t}
	_, _ = kvledgertest.New(seen, adder(counting()), kvledger.Genesis{}).Send(kvledgertest.Key(0), add{1})
	require.Contains(t, seen.failure, "not deterministic")
}
