package kvledger_test

import (
	"io"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/store"
)

func TestEveryByteOfABodyIsChecked(t *testing.T) {
	b := openBare(bank(nil), funded(2), store.NewMemory())
	body := b.propose(b.Initial, 1, b.sign(0, 0, 1, pay(1, funds))).Body
	for i := range body {
		body[i] ^= 1
		_, err := b.Ledger.Apply(b.Initial, blockOf(1, body))
		require.Error(t, err, "byte %d", i)
		body[i] ^= 1
	}
}

func TestBlocksAreBounded(t *testing.T) {
	app := bank(scripts{"spin": spin, "shout": func(c *kvledger.Context) error { c.Emit(strings.Repeat("x", 16_000)); return nil }})
	app.Budget = 1000
	for name, want := range map[string]int{"spin": 25, "shout": 64} {
		b, validator := openBare(app, funded(1), store.NewMemory()), openBare(app, funded(1), store.NewMemory())
		var raws [][]byte
		for nonce := range uint64(100) {
			raws = append(raws, b.sign(0, nonce, 0, run(name)))
		}
		block := b.propose(b.Initial, 1, raws...)
		require.Equal(t, want, len(must(kvledger.ResultsOf(block)).Receipts), name)
		must(validator.Ledger.Apply(b.Initial, block))
	}
}

func TestBlockEventsCannotStopTheChain(t *testing.T) {
	app := bank(nil)
	app.Begin = func(c *kvledger.Context) error {
		for range 5000 {
			c.Emit("")
		}
		return nil
	}
	ch := kvledgertest.New(t, app, kvledger.Genesis{Rules0: true})
	ch.Advance(0)
	require.Equal(t, []kvledger.Event{{}, {Kind: "truncated"}}, must(kvledger.ResultsOf(ch.Block())).Events[2047:])
}

type failingStore struct {
	store.Store
	failing bool
}

func (s *failingStore) Get(key []byte) ([]byte, error) {
	if s.failing {
		return nil, io.ErrUnexpectedEOF
	}
	return s.Store.Get(key)
}

func TestReadErrorIsNoReceipt(t *testing.T) {
	st, armed, at := &failingStore{Store: store.NewMemory()}, false, chain.Tip{BlockNo: 1}
	app := bank(scripts{"": func(c *kvledger.Context) error {
		defer func() { st.failing, _ = false, recover() }()
		st.failing = armed
		for range balances.All(c) {
		}
		return nil
	}})
	b := openBare(app, funded(100), st)
	require.NoError(t, b.States.Save(t.Context(), at, b.Initial))
	raw := b.sign(0, 0, 0, run(""))
	block := b.propose(b.Initial, 1, raw)

	b, armed = openBare(app, funded(100), st), true
	s := must(b.States.Load(t.Context(), at))
	_, err := b.Ledger.Apply(s, block)
	require.ErrorIs(t, err, ledger.ErrLocal)
	_, err = b.Ledger.Apply(s, b.propose(s, 1, raw))
	require.ErrorIs(t, err, ledger.ErrLocal)
}

func TestStakeTakesEffect(t *testing.T) {
	app := bank(scripts{"": func(c *kvledger.Context) error { return c.SetWeight(c.Sender, 5) }})
	for epochSlots, first := range map[uint64]chain.Slot{0: 1, 10: 20} {
		b := openBare(app, kvledger.Genesis{EpochSlots: epochSlots}, store.NewMemory())
		s := must(b.Ledger.Apply(b.Initial, b.propose(b.Initial, 1, b.sign(7, 0, 0, run("")))))
		for slot := chain.Slot(1); slot < 35; slot++ {
			epoch, _ := b.Ledger.(ledger.Staked[kvledger.State]).EpochAt(s, slot)
			require.Equal(t, slot >= first, epoch.WeightOf(key(7).Public()) == 5, "slot %d", slot)
			s = must(b.Ledger.Apply(s, b.propose(s, slot+1)))
		}
	}
}

func TestEvidenceAndInvalidSets(t *testing.T) {
	weigh := func(weight uint64) func(*kvledger.Context) error {
		return func(c *kvledger.Context) error { return c.SetWeight(c.Sender, weight) }
	}
	app := bank(scripts{"leave": weigh(0), "join": weigh(1), "overflow": weigh(math.MaxUint64)})
	app.Punish = func(c *kvledger.Context, offender sign.PublicKey) error {
		balances.Delete(c, offender)
		return c.SetWeight(offender, 0)
	}
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	require.Empty(t, must(ch.Send(key(0), run("leave"))))
	for i := range 3 { // leaving first does not help
		require.Empty(t, must(ch.Accuse(key(i).Public())))
		require.Zero(t, balanceIn(ch.State(), i))
	}
	_, err := ch.Accuse(key(0).Public())
	require.ErrorContains(t, err, "punished already")
	_, err = ch.Accuse(key(5).Public())
	require.ErrorContains(t, err, "never been a validator")
	require.Contains(t, must(ch.Send(key(0), run("join"))).Reason, "cannot gain weight")
	require.Contains(t, must(ch.Send(key(3), run("leave"))).Reason, "last validator")
	require.Contains(t, must(ch.Send(key(5), run("overflow"))).Reason, "limit is")

	unverified := openBare(app, kvledger.Genesis{}, store.NewMemory()).Ledger
	_, err = unverified.Parse(unverified.(ledger.Slashing).EvidenceTransaction(ledger.Evidence{Offender: key(0).Public()}))
	require.ErrorIs(t, err, ledger.ErrEvidence)
}

// The hash covers the formats of the genesis, transactions, receipts, tables, indexes and stake.
func TestPortableFormats(t *testing.T) {
	ch := kvledgertest.New(t, bank(scripts{"": func(c *kvledger.Context) error {
		kvledger.Table[int, payment]("p").Set(c, -1, payment{c.Sender, 1})
		c.Emit("kind", "value")
		return c.SetWeight(c.Sender, 2)
	}}), underRules0(funded(100)))
	for _, x := range []op{run(""), pay(1, 5), pay(1, funds)} {
		must(ch.Send(key(0), x))
	}
	require.Equal(t, "433624c7420fc04f178ab1fb6eba640fede098cf2bf287aa8a2c41edda8d9917", ch.Block().Header.Hash().String())
}

func TestOwnBodyIsValidOnlyOnItsParentAndInItsSlot(t *testing.T) {
	b := openBare(bank(nil), funded(1), store.NewMemory())
	other := must(b.Ledger.Apply(b.Initial, b.propose(b.Initial, 1)))
	block := b.propose(b.Initial, 2, b.sign(0, 0, 0, pay(1, 1)))
	must(b.Ledger.Apply(b.Initial, block))
	_, err := b.Ledger.Apply(other, block)
	require.ErrorAs(t, err, new(*ledger.RootError))
	_, err = b.Ledger.Apply(b.Initial, blockOf(3, block.Body))
	require.ErrorAs(t, err, new(*ledger.RootError))
}

func TestValidatorsAreBounded(t *testing.T) {
	kvledgertest.New(t, bank(nil), kvledger.Genesis{}).View(func(c *kvledger.Context) {
		for i := len(c.Validators()); i < kvledger.ValidatorsMax; i++ {
			require.NoError(t, c.SetWeight(sign.PublicKey{byte(i), byte(i >> 8)}, 1))
		}
		require.ErrorContains(t, c.SetWeight(key(5).Public(), 1), "limit of 1024 validators")
		require.NoError(t, c.SetWeight(key(0).Public(), 2))
	})
}

func TestOnlyTheNextVersionAtALaterHeightIsScheduled(t *testing.T) {
	ch := kvledgertest.New(t, bank(nil), kvledger.Genesis{})
	ch.Advance(0)
	ch.View(func(c *kvledger.Context) {
		require.NoError(t, c.Upgrade(1, 2))
		require.ErrorContains(t, c.Upgrade(0, 5), "the next version is 1, not 0")
		require.ErrorContains(t, c.Upgrade(2, 5), "the next version is 1, not 2")
		require.ErrorContains(t, c.Upgrade(1, 1), "want more than 1")
		_, at := c.Version()
		require.EqualValues(t, 2, at)
	})
}
