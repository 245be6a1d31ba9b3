package kvledger_test

import (
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

type oddity struct {
	At     time.Time
	Amount big.Int
	Limit  *time.Time
}

const oddities kvledger.Table[string, oddity] = "oddities"

// oddApp does everything on which the levels of App.Rules differ.
func oddApp() kvledger.App[op] {
	app := bank(nil)
	app.Execute = func(c *kvledger.Context, x op) error {
		switch name := x.Run.Name; name {
		case "time":
			oddities.Set(c, name, oddity{At: c.Time})
		case "large":
			oddities.Set(c, name, oddity{Amount: *new(big.Int).Lsh(big.NewInt(-1), 100)})
		case "pointer":
			oddities.Set(c, name, oddity{Limit: new(time.Time)})
		case "unlisted":
			kvledger.Table[string, struct{ Kept, lost int }](name).Set(c, "", struct{ Kept, lost int }{1, 2})
		case "seat":
			return c.SetWeight(key(5).Public(), 2)
		}
		return nil
	}
	app.Begin = func(c *kvledger.Context) error {
		for range 300 {
			c.Emit(strings.Repeat("x", 1000))
		}
		return nil
	}
	app.Punish = func(c *kvledger.Context, offender sign.PublicKey) error {
		for range 10_001 {
			c.Nonce(offender)
		}
		return kvledger.Refusal("too late")
	}
	return app
}

// oddHistory returns a chain whose last block's hash covers all transactions, receipts and roots.
func oddHistory(t *testing.T, app kvledger.App[op], g kvledger.Genesis) *kvledgertest.Chain[op] {
	ch := kvledgertest.New(t, app, g)
	for name := range strings.FieldsSeq("time large pointer unlisted seat") {
		must(ch.Send(key(0), run(name)))
	}
	must(ch.Accuse(key(3).Public()))
	return ch
}

// Synod v0.3.0 has computed this hash.
func TestRootsOfRules0(t *testing.T) {
	ch := oddHistory(t, oddApp(), kvledger.Genesis{Rules0: true})
	require.Equal(t, "64b75fe97613dbd3dcfc1a1d0b334be99c953dac77a39f95cc402d8e401f0cd5", ch.Block().Header.Hash().String())
}

// A change of this hash forks running chains, and needs the next level of App.Rules.
func TestRootsOfRules1(t *testing.T) {
	app := corrected(oddApp(), oddities)
	app.Heartbeat = 5
	ch := oddHistory(t, app, kvledger.Genesis{})
	ch.Heartbeat(key(0), key(1))
	ch.Budget = 5
	ch.Expires = 1 << 40
	must(ch.Send(key(0), run("time")))
	next := app.Next()
	next.UpgradeAt = 8
	kvledgertest.Restart(ch, next).Advance(time.Minute)
	require.Equal(t, "8f77c745afd467f9de5cf9f47d577a69a13e4e2432516ac648569da7ae565060", ch.Block().Header.Hash().String())
}

// migratingHistory returns the hash of a block whose migration uses all that Rules 2 change.
func migratingHistory(t *testing.T, app kvledger.App[op]) string {
	ch := oddHistory(t, app, kvledger.Genesis{EpochSlots: 20})
	next := app.Next()
	next.UpgradeAt = 7
	next.Migrate = func(c *kvledger.Context) error {
		oddities.Set(c, "migrated", oddity{At: c.Time})
		c.Emit("seen", c.LastSeen(key(0).Public()).String())
		return c.SetWeight(key(6).Public(), 3)
	}
	kvledgertest.Restart(ch, next).Advance(time.Minute)
	return ch.Block().Header.Hash().String()
}

// The ledger of Synod v0.8.0 has computed this hash. Its migration reads the time of its own block.
func TestRootsOfAMigrationUnderRules1(t *testing.T) {
	app := corrected(oddApp(), oddities)
	app.Heartbeat = 5
	require.Equal(t, "5f9aa147f371c9f73d272065186be68656893dde7ea44dd31b27517b25a47877", migratingHistory(t, app))
}

// A change of these hashes forks running chains, and needs the next level of App.Rules.
func TestRootsOfRules2(t *testing.T) {
	app := corrected(oddApp(), oddities)
	app.Rules = 2
	app.Heartbeat = 5
	require.Equal(t, "512c1c90cac9983c0b2f61376ce7be0d04f49f72f95def177cf27fbb5cf828fe", migratingHistory(t, app))
	require.Equal(t, "74fee5365b2f46a173961eb1ba11647591026a9304378fe83d02521100f92cd2", migratingHistory(t, oddApp()), "without App.Rules")
}
