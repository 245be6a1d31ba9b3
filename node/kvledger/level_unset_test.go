package kvledger_test

import (
	"bytes"
	"encoding/hex"
	"io"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func specOf(g chain.Genesis) spec.Node { return spec.Node{Genesis: g, Store: store.NewMemory()} }

func rulesIn(s kvledger.State) uint32 { return view(s, (*kvledger.Context).Rules) }

func TestGenesisDecidesTheRulesOfAnUnsetApp(t *testing.T) {
	items := "00005820" + strings.Repeat("00", 32) + "4080"
	require.Equal(t, "8602"+items, hex.EncodeToString(bank(nil).Genesis(kvledger.Genesis{})))
	require.Equal(t, "8601"+items, hex.EncodeToString(bank(nil).Genesis(kvledger.Genesis{Rules0: true})))
	require.Equal(t, "8601"+items, hex.EncodeToString(corrected(bank(nil)).Genesis(kvledger.Genesis{})))

	g := nodetest.Genesis(time.Unix(1e9, 0), 1)
	for content, want := range map[string]uint32{"": 0, "8601" + items: 0, "8602" + items: 2} {
		g.Ledger = must(hex.DecodeString(content))
		initial := must(bank(nil).Open(t.Context(), specOf(g))).Initial
		require.Equal(t, want, rulesIn(initial))
		require.Equal(t, want, bank(nil).Spec().Schema(initial).Rules)
	}
}

func TestRecordedRulesHoldForEveryVersion(t *testing.T) {
	ch := kvledgertest.New(t, bank(scripts{"": noting("a")}), kvledger.Genesis{})
	next := bank(scripts{"": noting("a")}).Next()
	next.Rules = 1
	next.Tables = []kvledger.Queryable{balances}
	next.UpgradeAt = 1
	ch = kvledgertest.Restart(ch, next)
	ch.Advance(time.Second)
	require.EqualValues(t, 2, rulesIn(ch.State()))
	require.Equal(t, kvledger.BadEncoding, must(ch.Send(key(0), run(""))).Failure, "this version has promised to list its tables")
}

// Both releases run under Rules 2, but only one of them may use a table that it does not list.
func TestRulesAreStatedOnlyWithTheVersion(t *testing.T) {
	stating := func(app kvledger.App[op]) kvledger.App[op] {
		app.Rules = 2
		return app
	}
	haltOf := func(release kvledger.App[op], ch *kvledgertest.Chain[op]) error {
		return must(release.Open(t.Context(), specOf(ch.Genesis()))).Ledger.(ledger.Halting[kvledger.State]).Halt(ch.State())
	}
	release := bank(nil)
	release.Tables = []kvledger.Queryable{balances}
	ch := kvledgertest.New(t, release, kvledger.Genesis{})
	for range 2 { // the founding version, and a later one
		ch.Advance(time.Second)
		require.NoError(t, haltOf(release, ch))
		err := haltOf(stating(release), ch)
		require.ErrorIs(t, err, ledger.ErrHalt)
		require.ErrorContains(t, err, "has begun with App.Rules unset")

		release = release.Next()
		release.UpgradeAt = ch.Block().Header.BlockNo() + 1
		require.NoError(t, haltOf(stating(release), ch), "the next version may state them")
		if release.Version == 1 {
			ch = kvledgertest.Restart(ch, release)
		}
	}
	ch = kvledgertest.Restart(ch, stating(release))
	ch.Advance(time.Second)
	require.NoError(t, haltOf(stating(release), ch))
	require.ErrorContains(t, haltOf(release, ch), "has begun with App.Rules set")
}

func TestUnsetAppMayUseEveryTableThatCanBeStored(t *testing.T) {
	type lossy struct{ Kept, lost int }
	const lossies kvledger.Table[string, lossy] = "lossies"
	app := bank(scripts{
		"unlisted": func(c *kvledger.Context) error { oddities.Set(c, "", oddity{At: c.Time}); return nil },
		"lossy":    func(c *kvledger.Context) error { lossies.Set(c, "", lossy{1, 2}); return nil },
	})
	app.Tables = []kvledger.Queryable{balances}
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	for range 2 { // the second time, the check is cached
		require.Empty(t, must(ch.Send(key(0), run("unlisted"))).Failure)
		require.Equal(t, kvledger.BadEncoding, must(ch.Send(key(0), run("lossy"))).Failure)
	}
	ch.View(func(c *kvledger.Context) {
		stored, _ := oddities.Get(c, "")
		require.Same(t, time.UTC, stored.At.Location())
		lossies.Get(c, "")
	})

	// App.Tables serves only queries, so an outdated list must not halt the upgrade.
	next := app.Next()
	next.UpgradeAt = ch.Block().Header.BlockNo() + 1
	next.Migrate = func(c *kvledger.Context) error {
		lossies.Get(c, "")
		kvledger.Table[string, string](balances).Set(c, "total", "none")
		return nil
	}
	kvledgertest.Restart(ch, next).Advance(time.Second)
}

func TestUnsetAppCannotRepeatAMigrationOnANewChain(t *testing.T) {
	second := bank(nil).Next()
	second.Migrate = noting("twice")
	third := second.Next()
	third.Migrate = second.Migrate
	require.NotPanics(t, func() { third.Spec() }, "a stored chain may run it")
	g := nodetest.Genesis(time.Unix(1e9, 0), 1)
	g.Ledger = third.Genesis(kvledger.Genesis{Rules0: true})
	must(third.Open(t.Context(), specOf(g)))
	g.Ledger = third.Genesis(kvledger.Genesis{})
	_, err := third.Open(t.Context(), specOf(g))
	require.ErrorContains(t, err, "version 2: App.Migrate is that of the version before")
}

// The functions of a Spec are made before any genesis is known.
func TestSpecOfAnUnsetAppServesANewChain(t *testing.T) {
	type mint struct{ Amount *big.Int }
	const minted kvledger.Table[string, *big.Int] = "minted"
	large := new(big.Int).Lsh(big.NewInt(1), 100)
	app := kvledger.App[struct{ Mint *mint }]{Name: "mint", Execute: func(c *kvledger.Context, x struct{ Mint *mint }) error {
		minted.Set(c, "", x.Mint.Amount)
		return nil
	}}
	l := app.Spec()
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	request := spec.Request{Genesis: ch.Genesis().Hash(), Ledger: ch.Genesis().Ledger, Key: key(0), Args: spec.Args{"amount": large.String()}, Salt: 7}
	raw := must(l.Wallet.Actions[0].Sign(request))
	shown := must(l.Wallet.Describe(raw)).Args
	require.Equal(t, large.String(), shown["amount"])
	require.NotEmpty(t, shown["tx_expires"], "it has a salt")
	require.Empty(t, must(l.Simulate(request.Genesis, ch.State(), raw)).Receipt.Failure)
	require.Empty(t, must(ch.Submit(raw)).Failure)

	// Init runs in the command if its data is too large for a genesis.
	var rulesOfInit uint32
	app.Init = func(c *kvledger.Context, _ kvledger.Genesis) error { rulesOfInit = c.Rules(); return nil }
	must(app.Spec().GenesisWithData(t.Context(), spec.Setup{Genesis: ch.Genesis()}, bytes.Repeat([]byte{1}, chain.LedgerBytesMax), io.Discard))
	require.EqualValues(t, 2, rulesOfInit)
}

func TestStoreOfAnEarlierGenesisNamesRules0(t *testing.T) {
	n := specOf(nodetest.Genesis(time.Unix(1e9, 0), 1))
	n.Genesis.Ledger = bank(nil).Genesis(underRules0(funded(2)))
	require.NoError(t, (&node.Engine{Name: "any"}).InitStore(t.Context(), n.Store, n.Genesis))
	must(bank(nil).Open(t.Context(), n))
	n.Genesis.Ledger = bank(nil).Genesis(funded(2))
	_, err := bank(nil).Open(t.Context(), n)
	require.ErrorIs(t, err, node.ErrIdentity)
	require.ErrorContains(t, err, "set kvledger.Genesis.Rules0")
}

func TestNodeWarnsUntilTheChainHasRules2(t *testing.T) {
	second := corrected(bank(nil).Next())
	second.UpgradeAt = 5
	third := second.Next()
	third.Rules = 2
	third.UpgradeAt = 10
	simulate(t, "tendermint", 1, bank(nil), func(n *network) {
		n.Genesis.Ledger = bank(nil).Genesis(underRules0(funded(4)))
		n.install(third, 0)
		n.Start(0)
		for _, cause := range []string{"version 0 of bank runs under App.Rules 0", "version 1 of bank runs under App.Rules 1"} {
			n.Await(0, cause, func(tx *stm.Tx, r *replica) bool {
				c, _ := r.Health().Get(tx, health.OutdatedLedger)
				return c.Warning && strings.HasPrefix(c.Cause, cause) && strings.Contains(c.Remedy, "states Rules: 2 and lists its Tables")
			})
		}
		n.Await(0, "the warning's end", func(tx *stm.Tx, r *replica) bool {
			_, warns := r.Health().Get(tx, health.OutdatedLedger)
			return !warns
		})
		require.EqualValues(n, 2, rulesIn(n.state(0)))
	})
}
