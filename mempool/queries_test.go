package mempool

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestQueriesAgreeOnWhatIsPending(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			included, queued := op{Account: "c"}, nth(3)
			r.forge(ctx, included)
			r.offer(ctx, "peer", nil, nth(1), nth(0), queued)
			r.submit(ctx, nil, op{Account: "b"})
			s, reader := query(ctx, r.pool.Snapshot), r.pool.Lane("reader")
			entries := slices.Collect(s.All())
			require.Len(t, entries, 3)
			require.Equal(t, entries, s.FitEntries(s.Tip, nil, 1000))
			require.Equal(t, entries, s.FitWithout(map[chain.Hash]bool{included.id(): true}, s.Tip, nil, 1000))
			for e := range s.All() {
				require.Equal(t, entries[0], e)
				break
			}
			require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
				for i, lane := range []string{"peer", "peer", ""} {
					e := entries[i]
					for _, after := range []func(*stm.Tx, uint64) (uint64, chain.Hash, int, bool){r.pool.After, reader.After} {
						ticket, id, size, ok := after(tx, e.Ticket-1)
						require.Equal(t, []any{e.Ticket, e.ID, len(e.Raw), true}, []any{ticket, id, size, ok})
					}
					raw, ok := reader.Bytes(tx, e.ID)
					require.True(t, ok)
					require.Equal(t, e.Raw, raw)
					require.Equal(t, lane, reader.From(tx, e.Ticket))
				}
				require.Empty(t, reader.From(tx, 1000))
				for _, o := range []op{included, queued, nth(20)} {
					_, ok := r.pool.Bytes(tx, o.id())
					require.False(t, ok, "%v", o)
					require.Equal(t, o != nth(20), reader.Has(tx, o.id()))
					require.False(t, r.pool.Journaled(tx, o.id()))
				}
				return nil
			}))
		})
	})
}

func TestRoomCountsBytesUnlessTransactionsHaveValues(t *testing.T) {
	_, cfg := pricedConfig(Limits{CountMax: 10, BytesMax: 1000, RemoteBytesMax: 400, TxBytesMax: 100})
	for ledger, always := range map[Ledger[*book, op]]bool{bank{}: false, priced{}: true} {
		cfg.Ledger = ledger
		p, _, err := openIdle(t.Context(), cfg)
		require.NoError(t, err)
		require.Equal(t, []bool{true, always, true, always}, query(t.Context(), func(tx *stm.Tx) []bool {
			return []bool{p.Room(tx, 1000), p.Room(tx, 1001), p.Lane("peer").Room(tx, 400), p.Lane("peer").Room(tx, 401)}
		}))
		poolOf(p).cfg.Limits.BytesMax = 1
		require.Equal(t, !always, isFull(p.Offer(t.Context(), op{Bad: true}.raw())), "room is tested before Parse")
	}
}

func TestPeerIsToldOfItsOwnTransactionOnlyUnderANewTicket(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			lane, returned := r.pool.Lane("peer"), op{Account: "b"}
			r.forge(ctx, returned)
			r.offer(ctx, "peer", nil, nth(0))
			require.Empty(t, news(ctx, lane))
			require.False(t, query(ctx, func(tx *stm.Tx) bool { return lane.Urgent(tx, 0) }))
			r.leap(ctx, 1, 1)
			require.Equal(t, []chain.Hash{returned.id(), nth(0).id()}, news(ctx, lane))
		})
	})
}

func TestFitOfReorderedTransactions(t *testing.T) {
	sponsor, guest := op{Account: "sponsor"}, op{Account: "guest", Price: 9}
	next := op{Account: "guest", Nonce: 1, Price: 8}
	dear, cheap, middle := op{Account: "a", Nonce: 1, Price: 7}, op{Account: "a", Nonce: 2, Price: 1}, op{Account: "b", Price: 5}
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Ledger = sponsored{}
		r.run(ctx, func() {
			r.offer(ctx, "", nil, sponsor, nth(0), dear, cheap, guest, next, middle)
			r.forge(ctx, nth(0))
			s, state := query(ctx, r.pool.Snapshot), r.now.Load(ctx).state
			want := []op{dear, middle, cheap, sponsor, guest, next}
			require.Equal(t, want, s.Fit(s.Tip, nil, 1000), "on its own tip, a snapshot needs no state")
			require.Equal(t, want[:5], s.Fit(s.Tip, nil, s.SizeBytes-1))
			require.Equal(t, []op{middle, sponsor, guest, next}, s.Fit(genesis, nil, 1000))
			require.Equal(t, s.FitEntries(s.Tip, nil, 1000), s.FitWithout(map[chain.Hash]bool{{1}: true}, s.Tip, state, 1000))
		})
	})
}

func TestOrderByRateIsSureToBeValidOnlyIfEachHasOnePart(t *testing.T) {
	for parts, want := range []bool{false, true, false} {
		var o order[any]
		o = o.Set(0, &item[any]{sender: "a", traits: Traits{Value: 1, Space: 1, Parts: []string{"a", "b"}[:parts]}})
		o = o.Set(1, &item[any]{sender: "b", traits: Traits{Value: 2, Space: 1, Parts: []string{"b"}}})
		_, valid := rank(o)
		require.Equal(t, want, valid, "%d parts", parts)
	}
}

// chained is the spaced bank where a transaction needs one of the account that its padding names.
type chained struct{ sponsored }

func (l chained) Check(s *book, o op) (*book, error) {
	if sent, _ := s.of(o.Pad); o.Pad != "" && sent == 0 {
		return s, errFunds
	}
	return l.spaced.Check(s, o)
}

func TestFitKeepsDependentTransactionsInTheirOrderOfArrival(t *testing.T) {
	_, cfg := pricedConfig(Limits{CountMax: 10})
	cfg.Ledger = chained{}
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		ops := []op{{Account: "a", Price: 1}, {Account: "b", Price: 10, Pad: "a"}, {Account: "c", Price: 20, Pad: "b"}}
		for _, o := range ops {
			require.NoError(t, p.Offer(ctx, o.raw()))
		}
		require.Equal(t, ops, query(ctx, p.Snapshot).Fit(genesis, nil, 1000))
	})
}

func TestFitEqualsANaiveFitForEverySize(t *testing.T) {
	long := strings.Repeat("x", 100)
	ops := []op{nth(0), {Account: "b", Pad: long}, nth(1), {Account: "c", Pad: long}, {Account: "b", Nonce: 1},
		{Account: "d", Pad: "x"}, nth(2)}
	naive := func(taken map[chain.Hash]bool, state *book, bytesMax int) (fit []op) {
		room := bytesMax
		for _, o := range ops {
			size := len(o.raw())
			if taken[o.id()] || size > bytesMax {
				continue
			}
			if size > room {
				break
			}
			if next, err := (bank{}).Check(state, o); err == nil {
				fit, state, room = append(fit, o), next, room-size
			}
		}
		return fit
	}
	withPool(t, newWorld(3).config(store.NewMemory()), func(ctx context.Context, p *testPool) {
		for _, o := range ops {
			require.NoError(t, p.Offer(ctx, o.raw()))
		}
		s, rival := query(ctx, p.Snapshot), chain.Tip{Point: chain.Point{Slot: 1}}
		for tip, state := range map[chain.Tip]*book{s.Tip: nil, rival: {account: "a", nonce: 1}} {
			for _, taken := range []map[chain.Hash]bool{nil, {ops[1].id(): true, nth(1).id(): false}} {
				for bytesMax := -100; bytesMax <= s.SizeBytes; bytesMax++ {
					var fit []op
					for _, e := range s.FitWithout(taken, tip, state, bytesMax) {
						fit = append(fit, e.X)
					}
					require.Equal(t, naive(taken, state, bytesMax), fit, "%d bytes on %v", bytesMax, tip)
				}
			}
		}
	})
}
