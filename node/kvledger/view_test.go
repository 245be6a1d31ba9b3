package kvledger_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/state"
)

type (
	holder struct {
		Account sign.PublicKey
		Times   uint64
	}
	holding struct {
		Balance uint64
		Genesis chain.Hash
	}
	none struct{}
	ring struct{ Next *ring }
)

const holdings kvledger.View[holder, holding] = "holdings"

func readHolding(c *kvledger.Context, h holder) (holding, error) {
	return holding{balance(c, h.Account) * max(h.Times, 1), c.Genesis}, nil
}

// ask returns the answer of a query, which a light client must verify too.
func ask[T any](t *testing.T, ch *kvledgertest.Chain[T], l spec.Ledger[kvledger.State, kvledger.Tx], query string) (string, error) {
	t.Helper()
	answer, _, err := l.Query(ch.State(), query)
	proof, errProve := l.ProveQuery(ch.State(), query)
	if err != nil {
		require.ErrorIs(t, err, spec.ErrQuery, query)
		require.ErrorIs(t, errProve, spec.ErrQuery, query)
		return "", err
	}
	require.NoError(t, errProve, query)
	proven, _, err := l.VerifyQuery(ch.Genesis(), ch.Block(), query, proof)
	require.NoError(t, err, query)
	require.Equal(t, answer, proven, query)
	return answer, nil
}

func viewChain(t *testing.T, views ...kvledger.ViewHandler) (*kvledgertest.Chain[op], spec.Ledger[kvledger.State, kvledger.Tx]) {
	app := bank(nil)
	app.Rules, app.Tables, app.Budget, app.Views = 2, []kvledger.Queryable{balances}, 100, views
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	require.Empty(t, must(ch.Send(key(0), pay(1, 5))))
	return ch, app.Spec()
}

func TestViewIsAQuery(t *testing.T) {
	ch, l := viewChain(t, holdings.Handle(0, readHolding))
	account := key(1).Public()
	require.Equal(t, holding{2 * (funds + 5), ch.Genesis().Hash()}, must(kvledgertest.Call(ch, holdings, holder{account, 2})))

	query := must(l.ReplaceQueryAddresses(`@holdings/{"Account":"bob"}`, func(string) (string, error) { return account.String(), nil }))
	require.JSONEq(t, fmt.Sprintf(`{"Balance":%d,"Genesis":"%v"}`, funds+5, ch.Genesis().Hash()), must(ask(t, ch, l, query)))

	other := fmt.Sprintf(`@holdings/{"Account":"%v"}`, key(2).Public())
	_, _, err := l.VerifyQuery(ch.Genesis(), ch.Block(), query, must(l.ProveQuery(ch.State(), other)))
	require.ErrorIs(t, err, state.ErrProof)

	for query, cause := range map[string]string{
		"@": "no such view", "@holding/{}": `only ["holdings"]`, "@holdings": "they are missing", "@holdings/": "as JSON",
		"@holdings/{}": "the address Account is missing", `@holdings/{"Account":null}`: "the address Account is missing",
		`@holdings/{"Owner":1}`: "Owner", "@holdings@back/{}": "the option", "@holdings@hex@/zz": "hexadecimal", "@holdings@hex@/a0": "its arguments",
	} {
		_, err := ask(t, ch, l, query)
		require.ErrorContains(t, err, cause, query)
	}

	described := l.Schema(ch.State())
	require.Equal(t, []spec.ViewSchema{{Name: "holdings", Args: "kvledger_test.holder", Answer: "kvledger_test.holding", Versions: []uint32{0}}}, described.Views)
	require.Equal(t, "address", described.Types[described.Types["kvledger_test.holder"].Fields[0].Type].Kind)
}

func TestFaultyViewFailsOnlyItsRequest(t *testing.T) {
	for cause, read := range map[string]func(*kvledger.Context) (string, error){
		"no such order":  func(*kvledger.Context) (string, error) { return "", kvledger.Refusal("no such order") },
		"panicked: oops": func(*kvledger.Context) (string, error) { panic("oops") },
		"xxx...":         func(*kvledger.Context) (string, error) { return "", errors.New(strings.Repeat("x", 1<<20)) },
		"exceeds the budget of 100": func(c *kvledger.Context) (string, error) {
			defer func() { _ = recover() }()
			for {
				balance(c, c.Sender)
			}
		},
		"the work exceeds": func(c *kvledger.Context) (string, error) {
			var climb func() uint64
			climb = func() uint64 { return balance(c, c.Sender) + climb() }
			return fmt.Sprint(climb()), nil
		},
		"the answer: 1048581 bytes": func(*kvledger.Context) (string, error) { return strings.Repeat("x", kvledger.AnswerBytesMax), nil },
		"the answer: 1200002 bytes": func(*kvledger.Context) (string, error) { return strings.Repeat("\x00", 200_000), nil },
		"table notes: App.Tables of version 0 does not list it": func(c *kvledger.Context) (string, error) {
			note, _ := notes.Get(c, "a")
			return note, nil
		},
	} {
		ch, l := viewChain(t, kvledger.View[none, string]("faulty").Handle(0, func(c *kvledger.Context, _ none) (string, error) { return read(c) }))
		_, err := ask(t, ch, l, "@faulty")
		require.ErrorContains(t, err, cause)
	}

	ch, l := viewChain(t, kvledger.View[none, ring]("ring").Handle(0, func(*kvledger.Context, none) (ring, error) {
		r := new(ring)
		r.Next = r
		return *r, nil
	}))
	_, err := ask(t, ch, l, "@ring")
	require.ErrorContains(t, err, "cyclic")
}

func TestViewChangesNoBlock(t *testing.T) {
	const greedy kvledger.View[none, uint64] = "greedy"
	ch, _ := viewChain(t, greedy.Handle(0, func(c *kvledger.Context, _ none) (uint64, error) {
		account := key(1).Public()
		balances.Set(c, account, balance(c, account)+1)
		c.Emit("gift")
		return balance(c, account), errors.Join(c.SetWeight(key(0).Public(), 0), c.Upgrade(1, c.Height+1))
	}))
	control, _ := viewChain(t)
	for range 2 {
		require.EqualValues(t, funds+6, must(kvledgertest.Call(ch, greedy, none{})))
		ch.Advance(time.Second)
		control.Advance(time.Second)
	}
	require.Equal(t, control.Block().Body, ch.Block().Body)
}

func TestStatesVersionSelectsTheView(t *testing.T) {
	const (
		both     kvledger.View[none, string] = "both"
		earlier  kvledger.View[none, string] = "earlier"
		repaired kvledger.View[none, string] = "repaired"
	)
	says := func(text string) func(*kvledger.Context, none) (string, error) {
		return func(*kvledger.Context, none) (string, error) { return text, nil }
	}
	first := bank(nil)
	first.Views = []kvledger.ViewHandler{earlier.Handle(0, says("old")), repaired.Handle(0, says("wrong"))}
	next := first.Next()
	next.UpgradeAt = 2
	next.Views = []kvledger.ViewHandler{both.Handle(0, says("old")), both.Handle(1, says("new")), repaired.Handle(0, says("right"))}
	ch := kvledgertest.New(t, first, kvledger.Genesis{})
	ch.Advance(time.Second)
	ch = kvledgertest.Restart(ch, next)
	for view, want := range map[kvledger.View[none, string]]string{both: "old", earlier: "old", repaired: "right"} {
		require.Equal(t, want, must(kvledgertest.Call(ch, view, none{})))
	}
	ch.Advance(time.Second)
	require.Equal(t, "new", must(kvledgertest.Call(ch, both, none{})))
	_, err := kvledgertest.Call(ch, earlier, none{})
	require.ErrorIs(t, err, kvledger.ErrVersion)
	_, _, err = first.Spec().VerifyQuery(ch.Genesis(), ch.Block(), "@earlier", must(next.Spec().ProveQuery(ch.State(), "@both")))
	require.ErrorIs(t, err, kvledger.ErrVersion, "a light client lacks the chain's version")
}

func TestViewsAreCheckedAtTheStart(t *testing.T) {
	handler := holdings.Handle(0, readHolding)
	for cause, views := range map[string][]kvledger.ViewHandler{
		"two functions for version 0": {handler, handler},
		"function for version 2":      {holdings.Handle(2, readHolding)},
		"other types":                 {handler, kvledger.View[none, int]("holdings").Handle(1, nil)},
		"want a name":                 {kvledger.View[none, int]("a/b").Handle(0, nil)},
		`other than "version"`:        {kvledger.View[none, int]("version").Handle(0, nil)},
		"want a struct":               {kvledger.View[int, int]("plain").Handle(0, nil)},
		"func()":                      {kvledger.View[none, func()]("code").Handle(0, nil)},
	} {
		app := bank(nil).Next()
		app.Views = views
		func() {
			defer func() { require.Contains(t, fmt.Sprint(recover()), cause) }()
			app.Spec()
		}()
	}
}

func TestTransactionKnowsItsHash(t *testing.T) {
	app := bank(scripts{"": func(c *kvledger.Context) error { c.Emit("executed", c.TxHash.String()); return nil }})
	app.Charge = func(c *kvledger.Context) error { c.Emit("charged", c.TxHash.String()); return nil }
	app.Begin = func(c *kvledger.Context) error { require.Zero(t, c.TxHash); return nil }
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	for nonce := range uint64(2) {
		raw := must(app.Sign(kvledger.Envelope{Genesis: ch.Genesis().Hash(), Key: key(0), Nonce: nonce}, run("")))
		hash := []string{chain.HashOf(raw).String()}
		require.Equal(t, []kvledger.Event{{Kind: "charged", Values: hash}, {Kind: "executed", Values: hash}}, must(ch.Submit(raw)).Events)
	}
}
