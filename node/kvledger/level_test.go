package kvledger_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// corrected returns a variant of bank under Rules 1.
func corrected(app kvledger.App[op], more ...kvledger.Queryable) kvledger.App[op] {
	app.Rules = 1
	app.Tables = append([]kvledger.Queryable{balances, notes}, more...)
	return app
}

func weightIn(s kvledger.State, validator int) uint64 {
	return view(s, func(c *kvledger.Context) uint64 { return c.Weight(key(validator).Public()) })
}

func TestArgumentsTablesAndQueriesShareTheCodec(t *testing.T) {
	type grant struct {
		Amount *big.Int
		Until  *time.Time
	}
	const grants kvledger.Table[string, grant] = "grants"
	want := grant{new(big.Int).Lsh(big.NewInt(1), 70), new(time.Unix(1e9, 0).UTC())}
	var got []grant
	app := kvledger.App[grant]{Name: "grants", Rules: 1, Tables: []kvledger.Queryable{grants}}
	app.Execute = func(c *kvledger.Context, argument grant) error {
		grants.Set(c, "a", argument)
		stored, _ := grants.Get(c, "a")
		got = []grant{argument, stored}
		return nil
	}
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	require.Empty(t, must(ch.Send(key(0), grant{want.Amount, new(want.Until.Local())})))
	require.Equal(t, []grant{want, want}, got)
	proven, _, err := grants.Verify(ch.Block(), "a", must(grants.Prove(ch.State(), "a")))
	require.NoError(t, err)
	require.Equal(t, want, proven)
	text, _, err := app.Spec().Query(ch.State(), "grants/a")
	require.NoError(t, err)
	require.Equal(t, `{"Amount":1180591620717411303424,"Until":"2001-09-09T01:46:40Z"}`, text)
}

func TestOnlyListedTablesCanBeUsed(t *testing.T) {
	ch := kvledgertest.New(t, corrected(bank(scripts{
		"name":  func(c *kvledger.Context) error { squares.Set(c, 1, 1); return nil },
		"key":   func(c *kvledger.Context) error { kvledger.Table[int, string](notes).Get(c, 1); return nil },
		"value": func(c *kvledger.Context) error { kvledger.Table[string, int](notes).Delete(c, ""); return nil },
	})), kvledger.Genesis{})
	for _, name := range []string{"name", "key", "value"} {
		require.Equal(t, kvledger.BadEncoding, must(ch.Send(key(0), run(name))).Failure, name)
	}
	ch.View(func(c *kvledger.Context) { squares.Get(c, 1) })
}

func TestEvidenceAlwaysHasAnEffect(t *testing.T) {
	app := corrected(bank(nil), squares)
	app.Budget = 100
	app.Punish = func(c *kvledger.Context, offender sign.PublicKey) error {
		for i := range 100 {
			squares.Set(c, i, 1)
			c.Emit(strings.Repeat("x", 200))
		}
		if offender != key(0).Public() {
			panic("a bug")
		}
		return c.SetWeight(offender, 0)
	}
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	receipt := must(ch.Accuse(key(0).Public()))
	require.Empty(t, receipt.Failure)
	require.Equal(t, "truncated", receipt.Events[len(receipt.Events)-1].Kind)
	for i := 1; i < 4; i++ {
		require.Equal(t, kvledger.Panicked, must(ch.Accuse(key(i).Public())).Failure)
	}
	require.Equal(t, []ledger.Validator{{Key: key(3).Public(), Weight: 1}}, view(ch.State(), (*kvledger.Context).Validators))
}

func TestBlockEventsHaveRoom(t *testing.T) {
	app := corrected(bank(nil))
	app.Begin = func(c *kvledger.Context) error {
		for range 40_000 {
			c.Emit("")
		}
		return nil
	}
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	require.Empty(t, must(ch.Send(key(0), pay(1, 1))))
	require.Equal(t, []kvledger.Event{{Kind: "truncated"}}, must(kvledger.ResultsOf(ch.Block())).Events[kvledger.BlockEventBytesMax/8:])
}

func TestEnvelopeLimits(t *testing.T) {
	app := corrected(bank(nil))
	app.Charge = func(c *kvledger.Context) error {
		c.Emit(c.Action, fmt.Sprint(c.Space), c.Genesis.String())
		return nil
	}
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	for budget, space := range map[uint32]string{0: "11", 1: "2", 1000: "2", 1001: "3", 1 << 31: "11"} {
		ch.Budget = budget
		receipt := must(ch.Send(key(0), pay(1, 1)))
		require.Equal(t, []kvledger.Event{{Kind: "pay", Values: []string{space, ch.Genesis().Hash().String()}}}, receipt.Events)
		require.Equal(t, budget == 1, receipt.Failure == kvledger.OverBudget)
	}

	ch.View(func(c *kvledger.Context) { ch.Expires = c.Time.Unix() + 1 })
	require.NoError(t, ch.Queue(key(0), pay(1, 1)))
	require.NoError(t, ch.Queue(key(0), pay(1, 1)))
	require.Len(t, must(ch.Commit()), 2)
	require.NoError(t, ch.Queue(key(0), pay(1, 1)))
	_, err := ch.Commit()
	require.ErrorContains(t, err, "0 of 1")
	require.ErrorIs(t, ch.Queue(key(0), pay(1, 1)), kvledger.ErrExpired)

	old := kvledgertest.New(t, bank(nil), kvledger.Genesis{Rules0: true})
	limited := kvledger.Envelope{Genesis: old.Genesis().Hash(), Key: key(0), Budget: 100}
	_, err = old.Submit(must(app.Sign(limited, pay(1, 1))))
	require.ErrorIs(t, err, kvledger.ErrMalformed)
	require.ErrorContains(t, err, "needs App.Rules 1")
}

func TestTryNests(t *testing.T) {
	// attempt makes changes of each kind around those of inner, and returns its error.
	attempt := func(c *kvledger.Context, i int, inner func() error) error {
		return c.Try(func() error {
			squares.Set(c, i, i)
			c.Emit(fmt.Sprint(i))
			return errors.Join(c.SetWeight(key(i).Public(), 2), inner())
		})
	}
	fail := func() error { return kvledger.Refusal("no") }
	ch := kvledgertest.New(t, corrected(bank(scripts{"": func(c *kvledger.Context) error {
		return attempt(c, 0, func() error {
			_ = attempt(c, 1, func() error { return errors.Join(attempt(c, 2, func() error { return nil }), fail()) })
			_ = attempt(c, 3, fail)
			return nil
		})
	}}), squares), kvledger.Genesis{})
	require.Equal(t, kvledger.Receipt{Events: []kvledger.Event{{Kind: "0"}}}, must(ch.Send(key(0), run(""))))
	ch.View(func(c *kvledger.Context) {
		require.Equal(t, []int{0}, keysOf(squares.All(c)))
		require.EqualValues(t, 5, ledger.Epoch{Validators: c.Validators()}.Total())
	})
}

func TestPanicsAreLoggedAtABoundedRate(t *testing.T) {
	var log bytes.Buffer
	app := bank(scripts{"": func(*kvledger.Context) error { panic("a planted bug") }})
	b := openBare(app, funded(1), store.NewMemory())
	b.Ledger = must(app.Open(t.Context(), spec.Node{Genesis: b.Genesis, Store: store.NewMemory(), Logger: slog.New(slog.NewTextHandler(&log, nil))})).Ledger
	b.propose(b.Initial, 1, b.sign(0, 0, 0, pay(1, 2*funds)))
	require.Empty(t, log.String(), "a refusal is no bug")
	for slot := range chain.Slot(100) {
		b.propose(b.Initial, slot+1, b.sign(0, 0, 0, run("")))
	}
	require.Equal(t, 2, strings.Count(log.String(), "a planted bug"))
	require.Contains(t, log.String(), "suppressed=59")
	require.Contains(t, log.String(), "level_test.go")
}

func TestSimulationReportsBugs(t *testing.T) {
	app := corrected(bank(scripts{
		"planted":       func(*kvledger.Context) error { panic("planted") },
		"does not list": func(c *kvledger.Context) error { squares.Get(c, 0); return nil },
	}))
	for _, bug := range []string{"planted", "does not list"} {
		require.ErrorContains(t, kvledgertest.Simulate(app, kvledgertest.Simulation[op]{
			Protocols: builtin.Catalog()[:1], Faults: 1,
			Next: func(_ *rand.Rand, sender int) op { return []op{pay(1, 1), run(bug)}[sender%2] },
		}), bug)
	}
}

func TestStallNamesDifferingResults(t *testing.T) {
	eachProtocol(t, func(t *testing.T, e catalog.Entry) {
		simulate(t, e.Name, 4, bank(nil), func(n *network) {
			for _, i := range n.All() {
				app := bank(nil)
				app.Begin = func(c *kvledger.Context) error {
					if c.Height > 2 {
						c.Emit(fmt.Sprint(i))
					}
					return nil
				}
				n.install(app, i)
			}
			n.Start(n.All()...)
			if e.Traits.Merges {
				for _, i := range n.All() {
					require.ErrorContains(n, n.Ended(i), "diverged")
				}
				return
			}
			n.Within(5*time.Minute, "the cause, or chains that go on apart", func(tx *stm.Tx) bool {
				return slices.ContainsFunc(n.All(), func(i int) bool {
					r := n.Running(tx, i)
					if r == nil {
						return false
					}
					c, _ := r.Health().Get(tx, health.NoQuorum)
					return strings.Contains(c.Cause, "root") || r.Finalized(tx).BlockNo > 2
				})
			})
		})
	})
}

func TestTryKeepsAnUnstorableItemFromHaltingTheChain(t *testing.T) {
	type auction struct {
		Title string
		Ends  time.Time
	}
	const auctions kvledger.Table[string, auction] = "auctions"
	app := corrected(bank(scripts{"unlisted": func(c *kvledger.Context) error {
		_ = c.Try(func() error {
			kvledger.Table[int, int]("unlisted").Set(c, 1, 1)
			return nil
		})
		return nil
	}}), auctions, squares)
	app.Begin = func(c *kvledger.Context) error {
		for name, a := range map[string]auction{
			"fraction":               {Ends: c.Time.Add(time.Second / 2)},
			"cut rune":               {Title: "é"[:1]},
			"large":                  {Title: strings.Repeat("x", kvledger.ValueBytesMax)},
			strings.Repeat("x", 300): {},
		} {
			require.ErrorAs(t, c.Try(func() error {
				squares.Set(c, 1, 1)
				auctions.Set(c, name, a)
				return nil
			}), new(kvledger.Refusal))
		}
		require.Empty(t, keysOf(squares.All(c)))
		return nil
	}
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	require.Equal(t, kvledger.BadEncoding, must(ch.Send(key(0), run("unlisted"))).Failure)
}

func TestKeysOfSmallOrderSendOnlyUnderRules0(t *testing.T) {
	for _, app := range []kvledger.App[op]{bank(nil), corrected(bank(nil))} {
		ch := kvledgertest.New(t, app, kvledger.Genesis{Rules0: true})
		signer := key(0).Public()
		signed := must(app.Sign(kvledger.Envelope{Genesis: ch.Genesis().Hash(), Key: key(0)}, pay(1, 1)))
		for _, weak := range [][32]byte{{}, {1}, {31: 0x80}} {
			raw := bytes.Replace(signed, signer[:], weak[:], 1)
			clear(raw[len(raw)-64:]) // a valid signature of each such key
			_, err := ch.Submit(raw)
			if app.Rules == 0 {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, "small order")
			}
		}
	}
}
