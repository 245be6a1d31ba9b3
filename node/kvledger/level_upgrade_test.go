package kvledger_test

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

func openError(t *testing.T, app kvledger.App[op]) error {
	_, err := app.Open(t.Context(), spec.Node{Genesis: nodetest.Genesis(time.Unix(1e9, 0), 1), Store: store.NewMemory()})
	return err
}

func noting(text string) func(*kvledger.Context) error {
	return func(c *kvledger.Context) error {
		notes.Set(c, text, text)
		return nil
	}
}

func TestMistakesAreRefusedAtTheStart(t *testing.T) {
	type app = kvledger.App[op]
	previous := func() app {
		a := corrected(bank(nil), kvledger.Table[struct{ From, To uint32 }, int]("pairs")).Next()
		a.Migrate = noting("first")
		return a
	}
	for i, c := range []struct {
		want   string
		change func(*app)
	}{
		{"", func(*app) {}},
		{"", func(a *app) { a.Migrate = noting("second") }},
		{"", func(a *app) { a.Tables = append(a.Tables, notes) }},
		{"", func(a *app) { a.Tables[2] = kvledger.Table[struct{ Payer, To uint64 }, int]("pairs") }},
		{"another name", func(a *app) { a.Tables[2] = kvledger.Table[struct{ To, From uint32 }, int]("pairs") }},
		{"another name", func(a *app) { a.Tables[2] = kvledger.Table[struct{ From, To int32 }, int]("pairs") }},
		{"claimed is not exported", func(a *app) { a.Tables[2] = kvledger.Table[int, struct{ Paid, claimed bool }]("grants") }},
		{"a key has", func(a *app) { a.Tables[2] = kvledger.Table[time.Time, int]("times") }},
		{"two types", func(a *app) { a.Tables[2] = kvledger.Table[string, int](notes) }},
		{"is nil", func(a *app) { a.Tables[2] = nil }},
		{"limit is 2", func(a *app) { a.Rules = 3 }},
		{"at least the 1", func(a *app) { a.Rules = 0 }},
		{"seconds", func(a *app) { a.Heartbeat = int64(time.Minute) }},
		{"would run again", func(a *app) { a.Migrate = a.Previous.(app).Migrate }},
		{"a name of its own", func(a *app) { a.Migrate = a.Previous.(app).Migrate }},
		{"would run again", func(a *app) {
			*a = previous()
			a.Version = 2
			a.Previous = previous()
		}},
	} {
		next := previous().Next()
		c.change(&next)
		err := openError(t, next)
		if c.want == "" {
			require.NoError(t, err, i)
		} else {
			require.ErrorContains(t, err, c.want, i)
		}
	}
}

func TestMigrationMustLeaveReadableTables(t *testing.T) {
	const words = kvledger.Table[int, string](squares)
	first := corrected(bank(nil), squares)
	first.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
		for i := range 200 {
			squares.Set(c, i, i*i)
		}
		return nil
	}
	upgrade := func(before, after kvledger.Queryable, convertFrom, convertTo int) error {
		previous := corrected(bank(nil), before)
		next := corrected(previous.Next(), after)
		next.UpgradeAt = 1
		next.Migrate = func(c *kvledger.Context) error {
			for i := convertFrom; i < convertTo; i++ {
				words.Set(c, i, "")
			}
			return nil
		}
		b := openBare(first, funded(1), store.NewMemory())
		b.Ledger = must(next.Open(t.Context(), spec.Node{Genesis: b.Genesis, Store: store.NewMemory()})).Ledger
		_, err := b.Ledger.Apply(b.Initial, b.propose(b.Initial, 1))
		return err
	}
	require.NoError(t, upgrade(squares, words, 0, 200))
	const cause = "table squares: a value was written with another type"
	require.ErrorContains(t, upgrade(squares, words, 0, 199), cause, "the last entry is forgotten")
	require.ErrorContains(t, upgrade(squares, squares, 199, 200), cause, "an unlisted type is written")
	require.ErrorContains(t, upgrade(words, words, 0, 0), cause, "the type was edited in place")
	require.ErrorContains(t, upgrade(notes, kvledger.Table[string, int](squares), 0, 0), "a key was written with another type")
}

func TestRulesChangeOnlyWithTheVersion(t *testing.T) {
	old := openBare(bank(nil), underRules0(funded(1)), store.NewMemory())
	raised := openBare(corrected(bank(nil)), funded(1), store.NewMemory())
	require.Equal(t, old.Genesis, raised.Genesis)
	require.ErrorIs(t, raised.Ledger.(ledger.Halting[kvledger.State]).Halt(old.Initial), ledger.ErrHalt)
	require.ErrorIs(t, old.Ledger.(ledger.Halting[kvledger.State]).Halt(raised.Initial), ledger.ErrHalt)

	next := corrected(bank(nil).Next())
	next.UpgradeAt = 4
	next.Heartbeat = 2
	simulate(t, "tendermint", 1, bank(nil), func(n *network) {
		n.Genesis.Ledger = bank(nil).Genesis(underRules0(funded(4)))
		n.Start(0)
		n.Reach(1, 0)
		for _, height := range []chain.BlockNo{2, 6, 12} {
			n.Stop(0)
			n.install(next, 0)
			n.Start(0)
			n.Reach(height, 0)
			require.Equal(n, height > 4, view(n.state(0), (*kvledger.Context).Rules) == 1)
		}
		require.LessOrEqual(n, silenceOf(n.state(0), 0), 4*time.Second)
	})
}

func TestRelaunchKeepsPunishments(t *testing.T) {
	app := corrected(bank(nil))
	app.Punish = func(c *kvledger.Context, offender sign.PublicKey) error { return c.SetWeight(offender, 0) }
	var file bytes.Buffer
	var header node.ExportHeader
	simulate(t, "raft", 2, app, func(n *network) {
		n.BeforeStart = func(i int, cfg *config) {
			n.configure(i, cfg)
			cfg.Engine.VerifyEvidence = func(ledger.Evidence) error { return nil }
		}
		n.Start(0, 1)
		n.Reach(1, 0)
		slashing := openBare(app, funded(1), store.NewMemory()).Ledger.(ledger.Slashing)
		n.Include(0, slashing.EvidenceTransaction(ledger.Evidence{Offender: key(1).Public()}))
		n.Stop(0)
		n.offline(0, func(cfg config) { header = must(node.Export(n.Ctx, cfg, 0, &file)) })
	})
	relaunch := func(release kvledger.App[op]) (config, error) {
		g := nodetest.Genesis(time.Unix(2e9, 0), 4)
		g.Ledger = release.Genesis(kvledger.Genesis{State: header.Root, Rules0: true})
		export := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(file.Bytes())), nil }
		return release.Open(t.Context(), spec.Node{Genesis: g, Store: store.NewMemory(), State: export})
	}
	for _, release := range []kvledger.App[op]{app, app.Next()} {
		b := bare{config: must(relaunch(release))}
		after := must(b.Ledger.Apply(b.Initial, b.propose(b.Initial, 1)))
		require.Zero(t, weightIn(after, 1))
		epoch, _ := b.Ledger.(ledger.Staked[kvledger.State]).EpochAt(after, 2)
		require.Len(t, epoch.Validators, 3)
		require.ErrorContains(t, after.View(func(c *kvledger.Context) error { return c.SetWeight(key(1).Public(), 1) }), "punished")
	}
	_, err := relaunch(bank(nil))
	require.ErrorContains(t, err, "at least the 1 of the exported state")
	app.Tables[0] = kvledger.Table[sign.PublicKey, string](balances)
	_, err = relaunch(app)
	require.ErrorContains(t, err, "needs a migration")
}
