package kvledger_test

import (
	"cmp"
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/state"
	"github.com/synodkit/synod/store"
)

const squares kvledger.Table[int, int] = "squares"

// squaresChain holds the squares of the even numbers from -150 to 148.
func squaresChain(t testing.TB) *kvledgertest.Chain[op] {
	ch := kvledgertest.New(t, bank(scripts{"": func(c *kvledger.Context) error {
		for i := -150; i < 150; i++ {
			squares.Set(c, i, i*i)
		}
		for i := range squares.All(c) {
			squares.Delete(c, i+1)
		}
		return nil
	}}), kvledger.Genesis{})
	require.Empty(t, must(ch.Send(key(0), run(""))))
	return ch
}

func TestProofs(t *testing.T) {
	ch := squaresChain(t)
	for number, want := range map[int]int{4: 16, 5: 0} {
		proof := must(squares.Prove(ch.State(), number))
		value, found, err := squares.Verify(ch.Block(), number, proof)
		require.NoError(t, err)
		require.Equal(t, want, value)
		require.Equal(t, want > 0, found)
		_, _, err = squares.Verify(ch.Block(), 6, proof)
		require.ErrorIs(t, err, state.ErrProof)
	}

	var got map[int]int
	below := func(end int) func(*kvledger.Context) error {
		return func(c *kvledger.Context) error { got = maps.Collect(squares.Range(c, -3, end)); return nil }
	}
	proof := must(ch.State().Prove(below(4)))
	require.ErrorIs(t, kvledger.Verify(ch.Block(), proof, below(5)), state.ErrProof, "an entry is withheld")
	got = nil
	require.NoError(t, kvledger.Verify(ch.Block(), proof, below(4)))
	require.Equal(t, map[int]int{-2: 4, 0: 0, 2: 4}, got)
	ch.Advance(0)
	require.ErrorIs(t, kvledger.Verify(ch.Block(), proof, below(4)), state.ErrProof, "another block")
}

func TestQueries(t *testing.T) {
	ch, l := squaresChain(t), bank(nil).Spec(squares, balances, notes)
	for query, end := range map[string]string{
		"squares/-4": "16", "squares/3": "", "balances/" + key(1).Public().String(): "1000000",
		"squares":     `{"key":"48","value":2304}],"next":"squares:50"}`,
		"squares:147": `{"entries":[{"key":"148","value":21904}]}`,
		"@version":    `{"version":0,"upgrade_at":0}`,
	} {
		value, found, err := l.Query(ch.State(), query)
		require.NoError(t, err)
		require.True(t, found == (end != "") && strings.HasSuffix(value, end), "%s: %s", query, value)
		proven, _, err := l.VerifyQuery(ch.Genesis(), ch.Block(), query, must(l.ProveQuery(ch.State(), query)))
		require.NoError(t, err)
		require.Equal(t, value, proven)
	}
	for _, query := range []string{"", "cubes/1", "squares/x", "squares@/x", "squares@:00", "squares/1 2", "balances/00", "notes/" + strings.Repeat("x", 300)} {
		_, _, err := l.Query(ch.State(), query)
		require.ErrorIs(t, err, spec.ErrQuery, query)
	}
	address := key(0).Public().String()
	require.Equal(t, spec.Account{Balance: funds, Next: 1}, must(l.Verify(ch.Genesis(), ch.Block(), address, must(l.Prove(ch.State(), address)))))
}

func TestWalletFollowsFromTheType(t *testing.T) {
	type order struct {
		ItemName string
		Count    uint8
		From     sign.PublicKey `flag:"seller"`
		Digest   [2]byte
		Sizes    []int `default:"[1]"`
	}
	w := kvledger.App[order]{Name: "shop", Execute: func(*kvledger.Context, order) error { return nil }}.Spec().Wallet
	address := key(1).Public().String()
	args := spec.Args{"item-name": "a b", "count": "255", "seller": address, "digest": "beef", "sizes": "[-1,2]", "fee": "3"}
	for _, args := range []spec.Args{args, w.Load(address, address, 1)} {
		raw := must(w.Actions[0].Sign(spec.Request{Key: key(1), Nonce: 4, Args: args}))
		require.Equal(t, spec.Description{Action: "send", From: address, Nonce: 4, Args: args}, must(w.Describe(raw)))
	}
	args["digest"] = "beefed"
	_, err := w.Actions[0].Sign(spec.Request{Key: key(1), Args: args})
	require.EqualError(t, err, `digest: "beefed" has 3 bytes, want 2`)
	args["count"] = "256"
	_, err = w.Actions[0].Sign(spec.Request{Key: key(1), Args: args})
	require.EqualError(t, err, "count is 256, limit is 255")
}

func TestSenderCannotInflateADescription(t *testing.T) {
	type leg struct {
		Beneficiary, Reference, Currency, Instructions string `cbor:",omitempty"`
	}
	type batch struct{ Legs []leg }
	app := kvledger.App[batch]{Name: "batches", Rules: 1, Execute: func(*kvledger.Context, batch) error { return nil }}
	for legs, shownAs := range map[int]string{3: "legs", 1000: "tx_args"} {
		raw := must(app.SignFor(0, kvledger.Envelope{Key: key(1)}, batch{make([]leg, legs)}))
		args := must(app.Spec().Wallet.Describe(raw)).Args
		require.LessOrEqual(t, len(args["legs"])+len(args["tx_args"]), 16*len(raw))
		require.NotEmpty(t, args[shownAs])
	}
}

func TestQueryOfAnEarlierValueType(t *testing.T) {
	const next kvledger.Table[int, struct{ Square, Cube int }] = "squares"
	value, _, err := bank(nil).Spec(next, squares).Query(squaresChain(t).State(), "squares/4")
	require.NoError(t, err)
	require.Equal(t, "16", value)
	require.Panics(t, func() { bank(nil).Spec(squares, squares) })
	require.Panics(t, func() { bank(nil).Spec(squares, kvledger.Table[string, bool]("squares")) })
}

func TestPagesOfBinaryKeys(t *testing.T) {
	const plain kvledger.Table[string, int] = "plain"
	const nested kvledger.Table[[1]string, int] = "nested"
	app := bank(scripts{"": func(c *kvledger.Context) error {
		for i := range 256 {
			key := string([]byte{byte(i)})
			plain.Set(c, key, i)
			nested.Set(c, [1]string{key}, i)
		}
		return nil
	}})
	ch, l := kvledgertest.New(t, app, kvledger.Genesis{}), app.Spec(plain, nested)
	require.Empty(t, must(ch.Send(key(0), run(""))))
	ask := func(query string, into any) {
		answer, _, err := l.VerifyQuery(ch.Genesis(), ch.Block(), query, must(l.ProveQuery(ch.State(), query)))
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal([]byte(answer), into), query)
	}
	for _, table := range []string{"plain", "nested"} {
		seen := 0
		for query := table; query != ""; {
			var page struct {
				Entries []struct{ Key, Query string }
				Next    string
			}
			ask(query, &page)
			for _, e := range page.Entries {
				var value int
				ask(cmp.Or(e.Query, table+"/"+e.Key), &value)
				require.Equal(t, seen, value)
				seen++
			}
			query = page.Next
		}
		require.Equal(t, 256, seen)
	}
}

func TestProofsAndListingsOfLargeValuesAreBounded(t *testing.T) {
	const valueBytes = 250_000
	app := bank(nil)
	app.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
		for i := range kvledger.ProofBytesMax/valueBytes + 1 {
			notes.Set(c, string(rune('A'+i)), strings.Repeat("x", valueBytes))
		}
		return nil
	}
	s := openBare(app, funded(1), store.NewMemory()).Initial
	_, err := s.Prove(func(c *kvledger.Context) error {
		keysOf(notes.All(c))
		return nil
	})
	require.ErrorContains(t, err, "limit is 8388608")
	page, _, err := app.Spec(notes).Query(s, "notes")
	require.NoError(t, err)
	require.True(t, strings.HasSuffix(page, `"next":"notes:F"}`), "five values exceed 1 MiB")
}

func TestBlockWithoutARootProvesNothing(t *testing.T) {
	s := openBare(bank(nil), funded(1), store.NewMemory()).Initial
	_, _, err := notes.Verify(blockOf(1, nil), "", must(notes.Prove(s, "")))
	require.ErrorIs(t, err, state.ErrProof)
	require.ErrorContains(t, err, "holds no state root")
}
