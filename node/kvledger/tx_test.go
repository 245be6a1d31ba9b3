package kvledger_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

// signAs signs a transaction of another application for b's chain.
func signAs[T any](b bare, tx T) []byte {
	other := kvledger.App[T]{Execute: func(*kvledger.Context, T) error { return nil }}
	return must(other.Sign(kvledger.Envelope{Genesis: b.Genesis.Hash(), Key: key(0), Nonce: 1}, tx))
}

func TestRefusalsAreSpecificAndChangeNothing(t *testing.T) {
	app := bank(nil)
	charge := app.Charge
	app.Charge = func(c *kvledger.Context) error {
		for notes.Set(c, "charged", fmt.Sprint(c.Fee)); c.Fee == 14; {
			notes.Get(c, "")
		}
		if c.Fee == 13 {
			panic("unlucky")
		}
		return charge(c)
	}
	b := openBare(app, funded(2), store.NewMemory())
	spent, good := b.sign(0, 0, 0, pay(1, 1)), b.sign(0, 1, 0, pay(1, 1))
	s := must(b.Ledger.Apply(b.Initial, b.propose(b.Initial, 1, spent)))
	newer, foreign := b, b
	newer.app.Version, foreign.Genesis.Network = 1, "other"
	for want, raw := range map[string][]byte{
		"too large: 65537 bytes, limit is 65536": make([]byte, kvledger.TxBytesMax+1),
		"malformed transaction":                  append(slices.Clone(good), 0),
		`unknown action "pat"`:                   signAs(b, struct{ Pat *payment }{&payment{}}),
		"malformed transaction: pay":             signAs(b, struct{ Pay *script }{&script{}}),
		sign.ErrSignature.Error():                foreign.sign(0, 1, 0, pay(1, 1)),
		"is for version 1":                       newer.sign(0, 1, 0, pay(1, 1)),
		"0 is spent, the next is 1":              spent,
		mempool.ErrEarly.Error():                 b.sign(0, 65, 1, pay(1, 1)),
		"66 is more than 64 ahead":               b.sign(0, 66, 0, pay(1, 1)),
		"insufficient funds":                     b.sign(0, 1, funds, pay(1, 1)),
		"panicked: unlucky":                      b.sign(0, 1, 13, pay(1, 1)),
		"exceeds the budget of 1000":             b.sign(0, 1, 14, pay(1, 1)),
	} {
		tx, err := b.Ledger.Parse(raw)
		if err == nil {
			_, err = b.Ledger.Check(s, tx)
			require.Equal(t, b.propose(s, 2).Body, b.propose(s, 2, raw).Body, want)
		}
		require.ErrorContains(t, err, want)

		if len(raw) <= kvledger.TxBytesMax {
			_, err = b.Ledger.Apply(s, b.unchecked(s, 2, raw))
			require.ErrorContains(t, err, want)
		}
	}
	for _, x := range []op{{}, {Pay: &payment{}, Run: &script{}}} {
		_, err := app.Sign(kvledger.Envelope{Key: key(0)}, x)
		require.ErrorIs(t, err, kvledger.ErrMalformed)
	}
}

func spin(c *kvledger.Context) error {
	for {
		notes.Get(c, "")
	}
}

func TestFailureSpendsOnlyFeeAndNonce(t *testing.T) {
	text := func(n int) string { return strings.Repeat("x", n) }
	for _, test := range []struct {
		failure, reason string
		fail            func(*kvledger.Context) error
	}{
		{kvledger.Refused, text(256), func(*kvledger.Context) error { return fmt.Errorf("at %p: %w", new(int), kvledger.Refusal(text(300))) }},
		{kvledger.Failed, "the application returned an error", func(*kvledger.Context) error { return fmt.Errorf("at %p", new(int)) }},
		{kvledger.Panicked, "the application panicked", func(*kvledger.Context) error { panic(new(int)) }},
		{kvledger.OverBudget, "the work exceeds the budget of 10000", spin},
		{kvledger.OverBudget, "the work exceeds the budget of 10000", func(c *kvledger.Context) error {
			defer func() { _ = recover() }()
			return spin(c)
		}},
		{kvledger.OverLimit, "key of table notes: 257 bytes, limit is 256", func(c *kvledger.Context) error { notes.Get(c, text(255)); return nil }},
		{kvledger.OverLimit, "value of table notes: 262149 bytes, limit is 262144", func(c *kvledger.Context) error { notes.Set(c, "", text(256<<10)); return nil }},
		{kvledger.OverLimit, "events: 16404 bytes, limit is 16384", func(c *kvledger.Context) error { c.Emit(text(16 << 10)); return nil }},
		{kvledger.BadEncoding, "table notes: a value was written with another type, and needs a migration", func(c *kvledger.Context) error {
			kvledger.Table[string, uint64](notes).Get(c, "new")
			return nil
		}},
	} {
		ch := kvledgertest.New(t, bank(scripts{"": func(c *kvledger.Context) error {
			notes.Set(c, "new", "entry")
			balances.Delete(c, c.Sender)
			c.Emit("lost")
			return cmp.Or(c.SetWeight(c.Sender, 9), c.Upgrade(1, 9), test.fail(c))
		}}), funded(1))
		ch.Fee = 7
		require.Equal(t, kvledger.Receipt{Failure: test.failure, Reason: test.reason}, must(ch.Send(key(0), run(""))))
		ch.View(func(c *kvledger.Context) {
			sender := key(0).Public()
			_, upgradeAt := c.Version()
			require.Equal(t, map[sign.PublicKey]uint64{sender: funds - 7}, maps.Collect(balances.All(c)))
			require.Equal(t, []uint64{1, 1, 0}, []uint64{c.Nonce(sender), c.Weight(sender), uint64(upgradeAt)})
			require.Empty(t, maps.Collect(notes.All(c)))
		})
	}
}

func FuzzParseAndApply(f *testing.F) {
	proposer, b := openBare(bank(nil), funded(2), store.NewMemory()), openBare(bank(nil), funded(2), store.NewMemory())
	raw := b.sign(0, 0, 1, pay(1, 1))
	f.Add(raw)
	f.Add(proposer.propose(b.Initial, 1, raw).Body)
	f.Fuzz(func(t *testing.T, input []byte) {
		if _, err := b.Ledger.Parse(input); err == nil {
			require.Equal(t, raw, input)
		}
		block := blockOf(1, input)
		_, unreadable := kvledger.ResultsOf(block)
		if _, err := b.Ledger.Apply(b.Initial, block); err == nil {
			require.NoError(t, unreadable)
			require.Equal(t, input, proposer.propose(b.Initial, 1, must(b.Ledger.Transactions(block))...).Body)
		}
	})
}

func TestChainTakesOnlyWhatItsAppHandles(t *testing.T) {
	app := bank(nil)
	app.Charge = nil
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	require.Empty(t, must(ch.Send(key(0), pay(1, 1))))
	ch.Fee = 1 // nobody would pay for the priority that it gives
	_, err := ch.Send(key(0), pay(1, 1))
	require.ErrorContains(t, err, "takes no fees")
	_, err = ch.Accuse(key(0).Public())
	require.ErrorContains(t, err, "takes no evidence")
}

func TestWhatNoNodeTakesIsNotSigned(t *testing.T) {
	app := bank(nil)
	_, err := app.Sign(kvledger.Envelope{}, pay(1, 1))
	require.ErrorContains(t, err, "Envelope.Key is missing")
	_, err = app.Sign(kvledger.Envelope{Key: key(0)}, run(strings.Repeat("x", kvledger.TxBytesMax)))
	require.ErrorIs(t, err, kvledger.ErrTooLarge)
	_, err = app.SignFor(1, kvledger.Envelope{Key: key(0)}, pay(1, 1))
	require.ErrorIs(t, err, kvledger.ErrVersion)
}

// fragile has a decoder with a bug.
type fragile struct{ Bytes []byte }

func (f fragile) MarshalBinary() ([]byte, error) { return f.Bytes, nil }

func (f *fragile) UnmarshalBinary(raw []byte) error {
	f.Bytes = []byte{raw[0]}
	return nil
}

func TestPanicOfADecoderRefusesTheTransaction(t *testing.T) {
	type order struct{ Item fragile }
	ch := kvledgertest.New(t, kvledger.App[order]{Execute: func(*kvledger.Context, order) error { return nil }}, kvledger.Genesis{})
	require.Empty(t, must(ch.Send(key(0), order{fragile{[]byte{1}}})))
	_, err := ch.Submit(signAs(bare{config: config{Genesis: ch.Genesis()}}, struct{ Item []byte }{}))
	require.ErrorIs(t, err, kvledger.ErrMalformed)
	require.ErrorContains(t, err, "the decoder of send panicked")
}

func TestNoTransactionCrossesAnUpgrade(t *testing.T) {
	old := openBare(bank(nil), funded(1), store.NewMemory())
	next := bank(nil).Next()
	next.UpgradeAt = 1
	b := bare{must(next.Open(t.Context(), spec.Node{Genesis: old.Genesis, Store: store.NewMemory()})), next}
	b.Genesis = old.Genesis
	before, after := b.Initial, must(b.Ledger.Apply(b.Initial, b.propose(b.Initial, 1)))
	stale, fresh := old.sign(0, 0, 0, pay(1, 1)), b.sign(0, 0, 0, pay(1, 1))
	for i, c := range []struct {
		state kvledger.State
		raw   []byte
		want  error
	}{
		{before, stale, kvledger.ErrVersion},
		{before, fresh, kvledger.ErrVersion},
		{after, stale, kvledger.ErrVersion},
		{after, fresh, nil},
	} {
		_, err := b.Ledger.Check(c.state, must(b.Ledger.Parse(c.raw)))
		require.ErrorIs(t, err, c.want, i)
		_, err = next.Spec().Simulate(b.Genesis.Hash(), c.state, c.raw)
		require.ErrorIs(t, err, c.want, i)
		included := must(b.Ledger.Transactions(b.propose(c.state, 2, c.raw)))
		require.Equal(t, c.want == nil, len(included) == 1, i)
	}
}

func TestTransactionsOfNodesHaveNoDryRun(t *testing.T) {
	b := openBare(beating(1), funded(1), store.NewMemory())
	evidence := b.Ledger.(ledger.Slashing).EvidenceTransaction(ledger.Evidence{Offender: key(0).Public()})
	for _, raw := range [][]byte{evidence, heartbeatOf(b.Genesis, 0, 0, 0)} {
		_, err := b.app.Spec().Simulate(b.Genesis.Hash(), b.Initial, raw)
		require.ErrorContains(t, err, "have no dry run")
	}
}
