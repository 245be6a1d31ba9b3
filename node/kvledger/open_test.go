package kvledger_test

import (
	"bytes"
	"io"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/staking"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

func TestIncompleteAppIsRefused(t *testing.T) {
	type app = kvledger.App[op]
	require.NoError(t, openError(t, bank(nil)))
	for i, c := range []struct {
		want   string
		change func(*app)
	}{
		{"App.Execute of version 0 is missing", func(a *app) { a.Execute = nil }},
		{"App.Version is 0", func(a *app) { a.Previous = bank(nil) }},
		{"App.Version is 0", func(a *app) { a.Migrate = noting("") }},
		{"App.Version is 0", func(a *app) { a.UpgradeAt = 1 }},
		{"App.Previous has version 0, want 1", func(a *app) {
			*a = a.Next()
			a.Version++
		}},
		{"App.Heartbeat is -1", func(a *app) { a.Heartbeat = -1 }},
		{"needs App.Rules 1", func(a *app) { a.Heartbeat = 1 }},
		{"App.Init changes the validators", func(a *app) {
			a.Init = func(c *kvledger.Context, _ kvledger.Genesis) error { return c.SetWeight(key(5).Public(), 1) }
		}},
	} {
		a := bank(nil)
		c.change(&a)
		require.ErrorContains(t, openError(t, a), c.want, i)
	}
}

// signError returns why an application whose transactions have type T cannot sign tx.
func signError[T any](tx T) error {
	app := kvledger.App[T]{Rules: 1, Execute: func(*kvledger.Context, T) error { return nil }}
	_, err := app.Sign(kvledger.Envelope{Key: key(0)}, tx)
	return err
}

func TestUnsuitableTransactionTypeIsRefused(t *testing.T) {
	require.NoError(t, signError(struct{ Amount *big.Int }{}))
	require.ErrorContains(t, signError(7), "want a struct")
	require.ErrorContains(t, signError(struct{ Paid, claimed bool }{claimed: true}), "claimed is not exported")
	require.ErrorContains(t, signError(struct{ Pay, PAY *payment }{}), "two fields have the name pay")
}

func TestTableNamesAreCheckedWhereverTheyAreUsed(t *testing.T) {
	s := openBare(bank(nil), funded(1), store.NewMemory()).Initial
	longest := strings.Repeat("x", 64)
	for _, name := range []string{longest, "", longest + "x", "a/b", "a:b", "a@b"} {
		table := kvledger.Table[int, int](name)
		listed := openError(t, corrected(bank(nil), table))
		read := s.View(func(c *kvledger.Context) error {
			table.Get(c, 0)
			return nil
		})
		if name == longest {
			require.NoError(t, listed)
			require.NoError(t, read)
			continue
		}
		require.ErrorContains(t, listed, "the table name is", name)
		require.ErrorContains(t, read, "the table name is", name)
		require.Panics(t, func() { bank(nil).Spec(table) }, name)
	}
}

func TestGenesisOfALaterFormatIsRefused(t *testing.T) {
	g := nodetest.Genesis(time.Unix(1e9, 0), 1)
	g.Ledger = bank(nil).Genesis(funded(1))
	g.Ledger[1]++
	_, err := bank(nil).Open(t.Context(), spec.Node{Genesis: g, Store: store.NewMemory()})
	require.ErrorContains(t, err, "format 3, this build reads 1 and 2")
}

func TestTrustPeriodReachesTheNode(t *testing.T) {
	app := bank(nil)
	app.Tables = append(app.Tables, staking.Tables()...)
	require.Zero(t, openBare(app, funded(1), store.NewMemory()).CatchUp.TrustPeriod, "the node refuses that")
	app.TrustPeriod = time.Hour
	require.Equal(t, time.Hour, openBare(app, funded(1), store.NewMemory()).CatchUp.TrustPeriod)
}

// A release with a longer unbonding period is installed while stake still unbonds in the old time.
func TestShortestTrustPeriodOfAllVersionsApplies(t *testing.T) {
	for _, c := range []struct{ first, next, want time.Duration }{
		{first: time.Hour, next: 2 * time.Hour, want: time.Hour},
		{first: 2 * time.Hour, next: time.Hour, want: time.Hour},
		{first: 0, next: time.Hour, want: time.Hour},
		{first: time.Hour, next: 0, want: time.Hour},
	} {
		first := bank(nil)
		first.TrustPeriod = c.first
		next := first.Next()
		next.TrustPeriod = c.next
		require.Equal(t, c.want, openBare(next, funded(1), store.NewMemory()).CatchUp.TrustPeriod, "%+v", c)
	}
}

func TestGenesisDataNeedsAnInit(t *testing.T) {
	app := bank(nil)
	app.Init = nil
	_, err := app.Spec().GenesisWithData(t.Context(), spec.Setup{}, []byte("balances"), io.Discard)
	require.ErrorContains(t, err, "no App.Init to read the data")
}

func TestNodeWithoutTheFirstVersionHaltsAtTheGenesis(t *testing.T) {
	g := openBare(bank(nil), funded(1), store.NewMemory()).Genesis
	cfg := must(secondRelease().Open(t.Context(), spec.Node{Genesis: g, Store: store.NewMemory()}))
	require.ErrorContains(t, cfg.Ledger.(ledger.Halting[kvledger.State]).Halt(cfg.Initial), "the chain starts with version 0")
}

func (b bare) encoded(s kvledger.State) []byte { return slices.Concat(slices.Collect(b.Encode(s))...) }

// relaunchFrom opens a chain whose genesis names a root, with the export of the first state of old.
func relaunchFrom(t *testing.T, old bare, app kvledger.App[op], root chain.Hash) (bare, error) {
	var file bytes.Buffer
	require.NoError(t, node.WriteExportHeader(&file, node.ExportHeader{Root: old.Initial.Root()}))
	file.Write(old.encoded(old.Initial))
	g := nodetest.Genesis(time.Unix(2e9, 0), 4)
	g.Ledger = app.Genesis(kvledger.Genesis{State: root})
	export := func() (io.ReadCloser, error) { return io.NopCloser(&file), nil }
	cfg, err := app.Open(t.Context(), spec.Node{Genesis: g, Store: store.NewMemory(), State: export})
	cfg.Genesis = g
	return bare{cfg, app}, err
}

func TestExportMustSuitTheGenesis(t *testing.T) {
	first := bank(nil)
	old := openBare(first, funded(1), store.NewMemory())
	_, err := relaunchFrom(t, old, first.Next(), old.Initial.Root())
	require.NoError(t, err)
	_, err = relaunchFrom(t, old, first.Next().Next(), old.Initial.Root())
	require.ErrorContains(t, err, "the genesis has version 2, but its exported state needs 0 or 1")
	_, err = relaunchFrom(t, old, first, chain.Hash{1})
	require.ErrorContains(t, err, "the file has root")
}

func TestSnapshotMustHaveTheRootOfItsBlock(t *testing.T) {
	source, joiner := openBare(bank(nil), funded(1), store.NewMemory()), openBare(bank(nil), funded(1), store.NewMemory())
	block := source.propose(source.Initial, 1)
	after := must(source.Ledger.Apply(source.Initial, block))
	_, err := joiner.Decode(bytes.NewReader(source.encoded(after)), blockOf(1, nil))
	require.ErrorContains(t, err, "block 1 holds no state root")
	_, err = joiner.Decode(bytes.NewReader(source.encoded(source.Initial)), block)
	require.Error(t, err)
	require.Equal(t, after.Root(), must(joiner.Decode(bytes.NewReader(source.encoded(after)), block)).Root())
}

// State sync deletes the exported state. If that stayed pinned, no state would ever be pruned again.
func TestRelaunchedNodePrunesAfterStateSync(t *testing.T) {
	old := openBare(bank(nil), funded(1), store.NewMemory())
	source := must(relaunchFrom(t, old, old.app, old.Initial.Root()))
	joiner := must(relaunchFrom(t, old, old.app, old.Initial.Root()))
	first := source.propose(source.Initial, 1)
	snapshot := source.encoded(must(source.Ledger.Apply(source.Initial, first)))
	s := must(joiner.Decode(bytes.NewReader(snapshot), first))
	second := joiner.propose(s, 2)
	require.NoError(t, joiner.States.Save(t.Context(), second.Header.Tip(), must(joiner.Ledger.Apply(s, second))))
	must(joiner.States.Load(t.Context(), first.Header.Tip()))

	require.NoError(t, joiner.States.Release(t.Context(), 2))
	_, err := joiner.States.Load(t.Context(), first.Header.Tip())
	require.Error(t, err)
}
