package kvledger_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/store"
)

// reading returns an application without fees, in which the script "xxx" does three units of work.
func reading(budget uint32) kvledger.App[op] {
	app := corrected(bank(nil))
	app.Budget = budget
	app.Charge = nil
	app.Execute = func(c *kvledger.Context, x op) error {
		for range x.Run.Name {
			c.Nonce(c.Sender)
		}
		return nil
	}
	return app
}

func work(units int) op { return run(strings.Repeat("x", units)) }

func TestTransactionCannotRaiseTheChainsBudget(t *testing.T) {
	ch := kvledgertest.New(t, reading(100), kvledger.Genesis{})
	for _, c := range []struct {
		named   uint32
		granted int
	}{{0, 100}, {1, 1}, {99, 99}, {100, 100}, {101, 100}, {math.MaxUint32, 100}} {
		ch.Budget = c.named
		require.Empty(t, must(ch.Send(key(0), work(c.granted))), "budget %d", c.named)
		want := kvledger.Receipt{
			Failure: kvledger.OverBudget,
			Reason:  fmt.Sprint("the work exceeds the budget of ", c.granted),
		}
		require.Equal(t, want, must(ch.Send(key(0), work(c.granted+1))), "budget %d", c.named)
	}
}

func TestBlockIsFullAtExactly25Budgets(t *testing.T) {
	for first, included := range map[int]int{9: 26, 10: 25} {
		b := openBare(reading(10), funded(1), store.NewMemory())
		raws := [][]byte{b.sign(0, 0, 0, work(first))}
		for nonce := uint64(1); nonce <= 26; nonce++ {
			raws = append(raws, b.sign(0, nonce, 0, work(10)))
		}
		require.Len(t, must(b.Ledger.Transactions(b.propose(b.Initial, 1, raws...))), included)
	}
}

// The costs decide which transactions fail, so running chains fork if one changes.
func TestOperationsCostWhatAppBudgetSays(t *testing.T) {
	type step = func(*kvledger.Context)
	long := strings.Repeat("x", 1000) // three times 256 bytes, and some
	var next step
	app := corrected(bank(scripts{"": func(c *kvledger.Context) error {
		next(c)
		return nil
	}}))
	app.Budget = 100
	app.Charge = nil
	app.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
		notes.Set(c, "short", "x")
		notes.Set(c, "long", long)
		return nil
	}
	b := openBare(app, funded(1), store.NewMemory())
	raw := b.sign(0, 0, 0, run(""))
	for name, c := range map[string]struct {
		run  step
		work int64
	}{
		"read":                 {func(c *kvledger.Context) { notes.Get(c, "short") }, 1},
		"long read":            {func(c *kvledger.Context) { notes.Get(c, "long") }, 1 + 3},
		"write":                {func(c *kvledger.Context) { notes.Set(c, "short", "y") }, 2},
		"longer value":         {func(c *kvledger.Context) { notes.Set(c, "short", long) }, 2 + 3},
		"shorter value":        {func(c *kvledger.Context) { notes.Set(c, "long", "y") }, 2 + 3},
		"new key":              {func(c *kvledger.Context) { notes.Set(c, "new", "y") }, 2 + 8},
		"removal":              {func(c *kvledger.Context) { notes.Delete(c, "short") }, 2 + 8},
		"removal of no entry":  {func(c *kvledger.Context) { notes.Delete(c, "new") }, 2},
		"more than the budget": {func(c *kvledger.Context) { _ = spin(c) }, 100},
	} {
		next = c.run
		require.Equal(t, c.work, must(app.Spec().Simulate(b.Genesis.Hash(), b.Initial, raw)).Work, name)
	}
}
