package stake

import (
	"runtime/debug"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

// payments is a block of payments among existing accounts, and a node's ledger that has not built it.
type payments struct {
	node.Config[kvledger.State, kvledger.Tx]
	raws  [][]byte
	block chain.Block
}

func newPayments(t testing.TB, accounts, each int) (p payments) {
	var funded kvledger.Genesis
	for i := range accounts {
		funded.Accounts = append(funded.Accounts, kvledgertest.Key(i).Public())
	}
	app := App()
	c := kvledgertest.New(t, app, funded)
	for i := range accounts * each {
		pay := Op{Send: &Payment{To: funded.Accounts[(i+1)%accounts], Amount: 1}}
		require.NoError(t, c.Queue(kvledgertest.Key(i%accounts), pay))
	}
	_, err := c.Commit()
	require.NoError(t, err)
	p.block = c.Block()
	p.Config, err = app.Open(t.Context(), spec.Node{Genesis: c.Genesis(), Store: store.NewMemory()})
	require.NoError(t, err)
	p.raws, err = p.Ledger.Transactions(p.block)
	require.NoError(t, err)
	require.Len(t, p.raws, accounts*each)
	return p
}

// admit does what a mempool asks of the ledger for each new payment.
func (p payments) admit() error {
	s := p.Initial
	for _, raw := range p.raws {
		tx, err := p.Ledger.Parse(raw)
		if err != nil {
			return err
		}
		if s, err = p.Ledger.Check(s, tx); err != nil {
			return err
		}
	}
	return nil
}

// apply executes the block, and tells the mempool what it has changed.
func (p payments) apply() error {
	_, err := p.Ledger.Apply(p.Initial, p.block)
	p.Ledger.(mempool.Parted[kvledger.State, kvledger.Tx]).Changed(p.block)
	return err
}

// receipt looks up the payment in the middle of the block.
func (p payments) receipt() error {
	_, err := kvledger.ReceiptOf(p.block, chain.HashOf(p.raws[len(p.raws)/2]))
	return err
}

// The signatures are known after the first of AllocsPerRun's calls, which does not count.
func TestAllocationsOfAPayment(t *testing.T) {
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector allocates")
	}
	p := newPayments(t, 50, 4)
	for _, step := range []struct {
		name  string
		run   func() error
		limit float64 // for each payment of the block
	}{
		{"admit", p.admit, 58},
		{"apply", p.apply, 62},
		{"receipt", p.receipt, 0.2},
	} {
		t.Run(step.name, func(t *testing.T) {
			all := testing.AllocsPerRun(3, func() { require.NoError(t, step.run()) })
			require.LessOrEqual(t, all/float64(len(p.raws)), step.limit)
		})
	}
}

// BenchmarkBlockOfPayments leaves out the signatures of its 1,000 payments, which it verifies beforehand.
func BenchmarkBlockOfPayments(b *testing.B) {
	p := newPayments(b, 250, 4)
	require.NoError(b, p.apply())
	measure := func(run func() error) func(*testing.B) {
		return func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				require.NoError(b, run())
			}
		}
	}
	b.Run("admit", measure(p.admit))
	b.Run("apply", measure(p.apply))
	b.Run("receipt", measure(p.receipt))
}
