package kvledger_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/store"
)

// The versions are written without App.Next, which would vouch for their Migrate.
func TestOnlyARepeatedMigrationIsRefused(t *testing.T) {
	type migration = func(*kvledger.Context) error
	some := noting("")
	for i, c := range []struct {
		rules       uint32
		before, now migration
		refused     bool
	}{
		{1, nil, nil, false},
		{1, some, nil, false},
		{1, nil, some, false},
		{1, some, some, true},
		{0, some, some, false},
	} {
		previous := bank(nil)
		previous.Version = 1
		previous.Migrate = c.before
		next := bank(nil)
		next.Version = 2
		next.Rules = c.rules
		next.Migrate = c.now
		next.Previous = previous
		require.Equal(t, c.refused, openError(t, next) != nil, i)
	}
}

func TestFirstHundredEntriesOfAnUnchangedTableAreDecoded(t *testing.T) {
	for _, c := range []struct {
		rules    uint32
		readable int // entries before one of another type
		refused  bool
	}{{1, 99, true}, {1, 100, false}, {0, 0, false}} {
		first := bank(nil)
		first.Init = func(ctx *kvledger.Context, _ kvledger.Genesis) error {
			for i := range c.readable {
				squares.Set(ctx, i, i*i)
			}
			kvledger.Table[int, string](squares).Set(ctx, c.readable, "")
			return nil
		}
		old := openBare(first, kvledger.Genesis{Rules0: true}, store.NewMemory())
		app := corrected(bank(nil), squares)
		app.Rules = c.rules
		_, err := relaunchFrom(t, old, app, old.Initial.Root())
		require.Equal(t, c.refused, err != nil, "%+v: %v", c, err)
	}
}

func TestUpgradeIsMissingOnlyFromAProgramWithoutIt(t *testing.T) {
	b := openBare(firstRelease(), funded(1), store.NewMemory())
	scheduled := must(b.Ledger.Apply(b.Initial, b.propose(b.Initial, 1, b.sign(0, 0, 0, run("upgrade")))))
	missingFrom := func(app kvledger.App[op]) chain.BlockNo {
		l := openBare(app, funded(1), store.NewMemory()).Ledger
		at, _ := l.(node.UpgradingLedger[kvledger.State]).MissingUpgrade(scheduled)
		return at
	}
	require.EqualValues(t, upgradeAt, missingFrom(firstRelease()))
	require.Zero(t, missingFrom(firstRelease().Next()))
}

func TestInitKnowsTheGenesisOnlyWithoutData(t *testing.T) {
	var seen chain.Hash
	app := bank(nil)
	app.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
		seen = c.Genesis
		return nil
	}
	b := openBare(app, kvledger.Genesis{}, store.NewMemory())
	require.Equal(t, b.Genesis.Hash(), seen)
	openBare(app, kvledger.Genesis{Data: []byte{0}}, store.NewMemory())
	require.Zero(t, seen)
}
