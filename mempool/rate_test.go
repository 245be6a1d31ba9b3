package mempool

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

// spaced is the priced bank where padding takes space.
type spaced struct{ priced }

func (l spaced) Traits(o op) Traits {
	traits := l.priced.Traits(o)
	traits.Space = 1 + len(o.Pad)
	return traits
}

// sponsored is the spaced bank where all transactions share a part, and the account "guest" needs
// a transaction of "sponsor" before its own.
type sponsored struct{ spaced }

func (l sponsored) Traits(o op) Traits {
	traits := l.spaced.Traits(o)
	traits.Parts = append(traits.Parts, "sponsor")
	return traits
}

func (l sponsored) Check(s *book, o op) (*book, error) {
	if sent, _ := s.of("sponsor"); o.Account == "guest" && sent == 0 {
		return s, errFunds
	}
	return l.spaced.Check(s, o)
}

func TestFeesBuySpace(t *testing.T) {
	free := op{Account: "a"}
	promise := op{Account: "a", Nonce: 1, Price: 900}
	paying := op{Account: "b", Price: 5}
	large := op{Account: "c", Price: 9, Pad: "x"}
	sponsor := op{Account: "sponsor"}
	guest := op{Account: "guest", Price: 9}
	first, second, third := op{Account: "a", Price: 9}, op{Account: "a", Nonce: 1}, op{Account: "a", Nonce: 2, Price: 8}
	dearer := op{Account: "b", Price: 6, Pad: "xx"}
	for name, c := range map[string]struct {
		ledger        Ledger[*book, op]
		offered, want []op
	}{
		"a later fee carries nothing":        {spaced{}, []op{free, promise, paying}, []op{paying, free, promise}},
		"the fee per space counts":           {spaced{}, []op{large, paying}, []op{paying, large}},
		"a shared part delays nobody":        {sponsored{}, []op{free, promise, paying}, []op{paying, free, promise}},
		"a real dependency keeps its way":    {sponsored{}, []op{sponsor, guest, paying}, []op{paying, sponsor, guest}},
		"the cheapest earlier one counts":    {spaced{}, []op{first, second, third, paying}, []op{first, paying, second, third}},
		"a replacement needs no better rate": {spaced{}, []op{first, paying, dearer}, []op{first, dearer}},
	} {
		t.Run(name, func(t *testing.T) {
			_, cfg := pricedConfig(Limits{})
			cfg.Ledger = c.ledger
			withPool(t, cfg, func(ctx context.Context, p *testPool) {
				for _, o := range c.offered {
					require.NoError(t, p.Offer(ctx, o.raw()))
				}
				s := query(ctx, p.Snapshot)
				require.Equal(t, c.want, s.Fit(genesis, nil, 1000))
				require.Equal(t, c.want[:1], s.Fit(genesis, nil, len(paying.raw())))
			})
		})
	}
}

func TestEvictionComparesRates(t *testing.T) {
	w, cfg := pricedConfig(Limits{CountMax: 12}) // a lane holds four
	cfg.Ledger = spaced{}
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		cheap := []op{{Account: "a"}, {Account: "a", Nonce: 1, Price: 900}, {Account: "b", Price: 9, Pad: "x"}}
		paying := []op{{Account: "c", Price: 5}, {Account: "d", Price: 5}, {Account: "e", Price: 5}, {Account: "f", Price: 5}}
		for _, o := range append(cheap, paying...) {
			require.NoError(t, p.Lane("peer").Offer(ctx, o.raw()))
		}
		require.Equal(t, paying, pendingOps(t, ctx, w, p))
		low := op{Account: "g", Price: 12, Pad: "xx"}
		require.ErrorIs(t, p.Lane("peer").Offer(ctx, low.raw()), errOutbid)
		_, err := w.grow(ctx)
		require.NoError(t, err)
		_, err = settle(ctx, p)
		require.NoError(t, err)
		require.ErrorIs(t, p.Lane("peer").Offer(ctx, low.raw()), ErrFull, "at a new tip it may bid again")
	})
}

func TestEvictionSparesWhatLocalsNeed(t *testing.T) {
	w, cfg := pricedConfig(Limits{CountMax: 12})
	cfg.Ledger = sponsored{}
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		guest := op{Account: "guest", Price: 900}
		require.NoError(t, p.Lane("peer").Offer(ctx, op{Account: "sponsor"}.raw()))
		_, err := p.Submit(ctx, guest.raw())
		require.NoError(t, err)
		for i := range 8 {
			require.NoError(t, p.Lane("peer").Offer(ctx, op{Account: fmt.Sprint(i), Price: 1 + i}.raw()))
		}
		require.Contains(t, pendingOps(t, ctx, w, p), guest)
	})
}

func TestRatesAreExact(t *testing.T) {
	require.Positive(t, rate{math.MaxUint64, 0}.compare(rate{math.MaxUint64 - 1, 0}))
	require.Positive(t, rate{math.MaxUint64, 2}.compare(rate{math.MaxUint64, 3}))
	require.Zero(t, rate{6, 3}.compare(rate{2, 0}))
}

// timed is the parted bank where the price is the slot of a recheck, and slot 4 changes everything.
type timed struct {
	parted
	checks *atomic.Int64
}

func (timed) Traits(o op) Traits {
	return Traits{Parts: []string{o.Account}, RecheckFrom: chain.Slot(o.Price)}
}

func (timed) Changed(b chain.Block) []string {
	if b.Header.Slot() == 4 {
		return []string{AllParts}
	}
	return nil
}

func (l timed) Check(s *book, o op) (*book, error) {
	l.checks.Add(1)
	return l.parted.Check(s, o)
}

func TestRechecksWithoutChangedParts(t *testing.T) {
	var checks atomic.Int64
	w, cfg := pricedConfig(Limits{})
	cfg.Ledger = timed{checks: &checks}
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		for i, slot := range []int{2, 3, 0, 0, 0, 9} {
			require.NoError(t, p.Offer(ctx, op{Account: fmt.Sprint(i), Price: slot}.raw()))
		}
		for i, want := range []int64{0, 1, 2, 6, 2} {
			checks.Store(0)
			_, err := w.grow(ctx)
			require.NoError(t, err)
			_, err = settle(ctx, p)
			require.NoError(t, err)
			require.Equal(t, want, checks.Load(), "slot %d", i+1)
		}
	})
}

// valued is the sequenced bank whose transactions have a value, and the given parts.
type valued struct {
	sponsored
	parts func(op) []string
}

func (l valued) Traits(o op) Traits { return Traits{Value: uint64(o.Price), Parts: l.parts(o)} }

func (valued) Sequence(o op) (string, uint64) { return o.Account, uint64(o.Nonce) }

func TestFeeAloneOrdersTheBlocksOfASequencer(t *testing.T) {
	cheap, carried, middle := op{Account: "a", Price: 1}, op{Account: "a", Nonce: 1, Price: 90}, op{Account: "b", Price: 5}
	sponsor, guest := op{Account: "sponsor", Price: 2}, op{Account: "guest", Price: 50}
	for name, parts := range map[string]func(op) []string{
		"no parts":        func(op) []string { return nil },
		"one shared part": func(op) []string { return []string{"all"} },
	} {
		w, cfg := pricedConfig(Limits{CountMax: 10})
		cfg.Ledger = valued{parts: parts}
		withPool(t, cfg, func(ctx context.Context, p *testPool) {
			for _, o := range []op{cheap, carried, middle, sponsor, guest} {
				require.NoError(t, p.Offer(ctx, o.raw()))
			}
			block := query(ctx, p.Snapshot).Fit(genesis, w.now.Load(ctx).state, 1000)
			require.Equal(t, []op{middle, sponsor, cheap, carried, guest}, block, name)
		})
	}
}
