package mempool

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// parted is the bank with accounts as parts. Nothing has a value.
type parted struct{ bank }

func (parted) Traits(o op) Traits { return Traits{Parts: []string{o.Account}} }

func (parted) Changed(b chain.Block) (out []string) {
	for _, o := range opsOf(b) {
		out = append(out, o.Account)
	}
	return out
}

func (parted) Adopt(to, from *book, parts []string) *book {
	for _, p := range parts {
		nonce, spent := from.of(p)
		to = &book{p, nonce, spent, to}
	}
	return to
}

// hiding and stubborn are broken.
type (
	hiding   struct{ parted }
	stubborn struct{ parted }
)

func (hiding) Changed(chain.Block) []string { return nil }

func (stubborn) Adopt(to, _ *book, _ []string) *book { return to }

// priced is the bank where the price is the value, and an account's nonce a place. Checking costs as much as there is padding.
type priced struct{ parted }

func (priced) Traits(o op) Traits {
	return Traits{Value: uint64(o.Price), Place: fmt.Sprint(o.Account, " ", o.Nonce), Parts: []string{o.Account}, Cost: len(o.Pad)}
}

func pricedConfig(l Limits) (*world, Config[*book, op]) {
	w := newWorld(3)
	cfg := w.config(store.NewMemory())
	cfg.Ledger, cfg.Limits = priced{}, l
	return w, cfg
}

// pendingOps are the transactions of a pool, in order, which must be valid in it.
func pendingOps(t require.TestingT, ctx context.Context, w *world, p *testPool) []op {
	s := query(ctx, p.Snapshot)
	require.NoError(t, w.valid(ctx, s))
	var out []op
	for e := range s.All() {
		out = append(out, e.X)
	}
	return out
}

// TestReplacement: who pays an eighth more takes the place, be it that of a local transaction, and what follows stays if it can.
func TestReplacement(t *testing.T) {
	w, cfg := pricedConfig(Limits{CountMax: 10})
	mem := store.NewMemory()
	cfg.Store = mem
	cheap, next := op{Account: "a", Price: 80}, op{Account: "a", Nonce: 1, Price: 5}
	dear, others := op{Account: "a", Price: 90}, []op{{Account: "b", Price: 1}, {Account: "c", Price: 1}}
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		for _, o := range slices.Concat([]op{cheap, next}, others) {
			_, err := p.Submit(ctx, o.raw())
			require.NoError(t, err)
		}
		_, err := p.Submit(ctx, op{Account: "a", Price: 89}.raw())
		require.ErrorIs(t, err, errNonce, "not an eighth more")
		require.ErrorIs(t, p.Offer(ctx, op{Account: "a", Price: 1001}.raw()), errFunds, "it would not be valid itself")
		require.Equal(t, slices.Concat([]op{cheap, next}, others), pendingOps(t, ctx, w, p))

		_, err = p.Submit(ctx, dear.raw())
		require.NoError(t, err)
		require.True(t, holds(mem, dear.raw()))
		require.Equal(t, slices.Concat(others, []op{dear, next}), pendingOps(t, ctx, w, p))
		st := query(ctx, func(tx *stm.Tx) Status { return p.Status(tx, cheap.id()) })
		require.Equal(t, Refused, st.Stage)
		_, err = p.Submit(ctx, cheap.raw())
		require.ErrorIs(t, err, errNonce)
	})
	cfg.Store = mem.Reopen() // the journal has both
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		require.Equal(t, slices.Concat([]op{dear, next}, others), pendingOps(t, ctx, w, p))
	})
}

// TestOutbid: in a full pool the least valuable remote one gives way to what is worth more, within the lane of who sends it; a local one always gets in.
func TestOutbid(t *testing.T) {
	w, cfg := pricedConfig(Limits{CountMax: 12})
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		a, b := p.Lane("a"), p.Lane("b")
		offer := func(l Lane[*book, op], account string, price int) error {
			return l.Offer(ctx, op{Account: account, Price: price}.raw())
		}
		full := 0
		for i := range 12 {
			if offer(a, fmt.Sprint("a", i), 10+i) == nil {
				full++
			}
		}
		held, _ := query2(ctx, a.Held)
		require.Equal(t, 4, held)
		require.Equal(t, 12, full, "each was worth more than the last")
		require.ErrorIs(t, offer(a, "x", 18), ErrFull)
		require.ErrorIs(t, offer(a, "x", 18), ErrFull)
		require.ErrorIs(t, offer(a, "x", 17), errOutbid)
		require.NoError(t, offer(b, "b", 1), "another lane has room")
		require.NoError(t, offer(a, "y", 100))
		prices := []int{}
		for _, o := range pendingOps(t, ctx, w, p) {
			prices = append(prices, o.Price)
		}
		slices.Sort(prices)
		require.Equal(t, []int{1, 19, 20, 21, 100}, prices)

		for i := range 12 {
			_, err := p.Submit(ctx, op{Account: fmt.Sprint("own", i), Price: 1}.raw())
			require.NoError(t, err)
		}
		require.Len(t, pendingOps(t, ctx, w, p), 12)
		_, err := p.Submit(ctx, op{Account: "more", Price: 500}.raw())
		require.ErrorIs(t, err, ErrFull, "the journal is")
		require.ErrorIs(t, offer(b, "z", 500), ErrFull, "no remote one is left to give way")
	})
}

func query2[A, B any](ctx context.Context, f func(*stm.Tx) (A, B)) (a A, b B) {
	query(ctx, func(tx *stm.Tx) any { a, b = f(tx); return nil })
	return a, b
}

// TestFitTakesTheBest: a block holds the most valuable ones, and each with what it needs.
func TestFitTakesTheBest(t *testing.T) {
	_, cfg := pricedConfig(Limits{})
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		a0, a1, b, c := op{Account: "a", Price: 1}, op{Account: "a", Nonce: 1, Price: 9}, op{Account: "b", Price: 5}, op{Account: "c", Price: 7}
		for _, o := range []op{a0, b, c, a1} {
			require.NoError(t, p.Offer(ctx, o.raw()))
		}
		s := query(ctx, p.Snapshot)
		size := len(b.raw())
		require.Equal(t, []op{a0, a1, c, b}, s.Fit(genesis, nil, 4*size))
		require.Equal(t, []op{a0, a1, c}, s.Fit(genesis, nil, 3*size))
	})
}

// TestAge: what waits for AgeMax blocks is refused, and what depends on it; a local one leaves the journal some time later.
func TestAge(t *testing.T) {
	for name, ledger := range map[string]Ledger[*book, op]{"whole": bank{}, "in parts": parted{}} {
		t.Run(name, func(t *testing.T) {
			w, cfg := pricedConfig(Limits{AgeMax: 2})
			cfg.Ledger = ledger
			withPool(t, cfg, func(ctx context.Context, p *testPool) {
				old, young := op{Account: "old"}, op{Account: "young"}
				grow := func() {
					_, err := w.grow(ctx)
					require.NoError(t, err)
					_, err = settle(ctx, p)
					require.NoError(t, err)
				}
				_, err := p.Submit(ctx, old.raw())
				require.NoError(t, err)
				grow()
				require.NoError(t, p.Offer(ctx, young.raw()))
				require.NoError(t, p.Offer(ctx, op{Account: "old", Nonce: 1}.raw()))
				for _, name := range []string{"x", "y", "z"} {
					require.NoError(t, p.Offer(ctx, op{Account: name}.raw()))
				}
				grow()
				require.Len(t, pendingOps(t, ctx, w, p), 4)
				require.ErrorIs(t, query(ctx, func(tx *stm.Tx) Status { return p.Status(tx, old.id()) }).Err, ErrExpired)
				for range 4 {
					grow()
				}
				require.Empty(t, pendingOps(t, ctx, w, p))
				require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(p.Stats(tx).Local == 0); return nil }))
			})
		})
	}
}

// TestCost: a flood that is dear to check stays within CostMax.
func TestCost(t *testing.T) {
	w, cfg := pricedConfig(Limits{CostMax: 100})
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		for i := range 30 {
			err := p.Lane("loud").Offer(ctx, op{Account: fmt.Sprint(i), Pad: string(make([]byte, 10))}.raw())
			if err != nil {
				require.ErrorIs(t, err, ErrFull)
			}
		}
		require.Equal(t, 40, query(ctx, p.Stats).Cost, "two thirds of half, and what was begun")
		_, err := p.Submit(ctx, op{Account: "own", Pad: string(make([]byte, 60))}.raw())
		require.NoError(t, err)
		require.NotEmpty(t, pendingOps(t, ctx, w, p))
	})
}

// TestPricedHistories makes random ones: the pool stays valid and within its limits, the journal is what is asked for, and whoever is told that a transaction
// is in finds it pending, included, or refused for a reason.
func TestPricedHistories(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w, cfg := pricedConfig(Limits{CountMax: 8, LocalMax: 5, BytesMax: 600, HistoryMax: 1000})
		withPool(rt, cfg, func(ctx context.Context, p *testPool) {
			var accepted []op
			overdrawn := 0 // a full journal takes a replacement
			for range 40 {
				o := op{
					Account: string(rune('a' + rapid.IntRange(0, 5).Draw(rt, "account"))), Nonce: rapid.IntRange(0, 3).Draw(rt, "nonce"),
					Price: rapid.IntRange(0, 40).Draw(rt, "price"),
				}
				var err error
				switch rapid.IntRange(0, 5).Draw(rt, "what") {
				case 0:
					full := query(ctx, p.Stats).Local >= 5
					replaces := slices.ContainsFunc(pendingOps(rt, ctx, w, p), func(rival op) bool {
						return rival.Account == o.Account && rival.Nonce == o.Nonce && rival.Price < o.Price
					})
					_, err = p.Submit(ctx, o.raw())
					if err == nil && full && replaces {
						overdrawn++
					}
				case 1:
					s := query(ctx, p.Snapshot)
					var raws [][]byte
					for _, o := range s.Fit(s.Tip, w.now.Load(ctx).state, rapid.IntRange(0, 300).Draw(rt, "block")) {
						raws = append(raws, o.raw())
					}
					_, err = w.grow(ctx, raws...)
					require.NoError(rt, err, "what Fit gives makes a block")
					_, err = settle(ctx, p)
					require.NoError(rt, err)
					err = ErrKnown
				default:
					err = p.Lane(rapid.SampledFrom([]string{"x", "y"}).Draw(rt, "lane")).Offer(ctx, o.raw())
				}
				if err == nil {
					accepted = append(accepted, o)
				} else {
					require.True(rt, errors.Is(err, ErrKnown) || errors.Is(err, ErrFull) || errors.Is(err, ErrRefused), "%v", err)
				}
				pendingOps(rt, ctx, w, p)
				st := query(ctx, p.Stats)
				spare := int(w.now.Load(ctx).fragment.Tip().BlockNo) + 1 // one entry at each tip, the genesis included
				require.True(rt, st.Count <= 8 && st.SizeBytes <= 600 && st.Local <= 5+spare+overdrawn, "%+v", st)
				require.NoError(rt, stm.Do(ctx, func(tx *stm.Tx) error {
					c, size := poolOf(p).content.Get(tx), share{}
					for _, it := range c.order.All() {
						size = size.plus(it.size())
						require.Same(rt, it, poolOf(p).index.find(tx, placeID(it.traits.Place)).item)
					}
					require.Equal(rt, size, c.size)
					require.Equal(rt, (lanes{}).plus(counted(tx, p)).all, c.lanes.all)
					for _, o := range accepted {
						require.NotEqual(rt, Unknown, p.Status(tx, o.id()).Stage)
					}
					return nil
				}))
			}
		})
	})
}

func TestTakes(t *testing.T) {
	require.EqualValues(t, 1, takes(0))
	require.EqualValues(t, 91, takes(81))
	require.EqualValues(t, uint64(math.MaxUint64), takes(math.MaxUint64-1))
}
