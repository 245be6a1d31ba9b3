package mempool

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cell"
)

// fixedIndex knows some transactions, and never gets beyond the genesis.
type fixedIndex map[chain.Hash]chain.Tip

func (ix fixedIndex) Lookup(_ *stm.Tx, id chain.Hash) (chain.Tip, error) { return ix[id], nil }

func (fixedIndex) Reached(_ *stm.Tx, height chain.BlockNo) bool { return height == 0 }

func TestIndexAnswersOnlyForWhatItHolds(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Index = fixedIndex{nth(20).id(): {BlockNo: 1}}
		r.run(ctx, func() {
			r.expect(ctx, nth(20), Included, nil)
			r.submit(ctx, nil, nth(20))
			r.expect(ctx, nth(21), Unknown, nil)
			r.submit(ctx, errNonce, nth(21))
		})
	})
}

func TestMoveWaitsForTheIndexOnlyIfTheHistoryOverflows(t *testing.T) {
	for historyMax, want := range map[int]Stage{2: Included, 1: Unknown} {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			r.cfg.Index, r.cfg.Limits.HistoryMax = fixedIndex{}, historyMax
			r.run(ctx, func() {
				r.forge(ctx, nth(0), nth(1))
				r.expect(ctx, nth(1), want, nil)
			})
		})
	}
}

func TestGenerationChangesOnlyWhenOneOfItsTransactionsIsForgotten(t *testing.T) {
	for _, perBlock := range []int{1, 2} {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			r.cfg.Limits.HistoryMax = 2 * perBlock
			r.run(ctx, func() {
				generation := r.pool.Lane("peer").Generation
				for nonce, changes := range []bool{false, false, true, false, false, true} {
					before := query(ctx, generation)
					r.forge(ctx, []op{nth(nonce), {Account: "b", Nonce: nonce}}[:perBlock]...)
					require.Equal(t, changes, query(ctx, generation) != before, "nonce %d", nonce)
				}
			})
		})
	}
}

// repeating finds each transaction of a block twice.
type repeating struct{ bank }

func (l repeating) Transactions(b chain.Block) ([][]byte, error) {
	raws, err := l.bank.Transactions(b)
	return append(raws, raws...), err
}

func TestRepeatedTransactionIsIncludedAndReturnsOnce(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		included := 0
		r.cfg.Ledger = repeating{}
		r.cfg.Tracer = func(_ context.Context, e Event) { included += e.Move.Included }
		r.run(ctx, func() {
			r.forge(ctx, nth(0))
			r.leap(ctx, 1, 1)
			r.expect(ctx, nth(0), Pending, nil)
		})
		require.Equal(t, 1, included)
	})
}

func TestReplacedEntryStaysUntilItsReplacementIsFinal(t *testing.T) {
	for _, final := range []bool{false, true} {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			r.cfg.Final = final
			r.run(ctx, func() {
				dear := op{Account: "a", Price: 50}
				r.submit(ctx, nil, nth(0), dear)
				count, _ := query2(ctx, r.pool.Lane("").Held)
				require.Zero(t, count, "a move counts local transactions for no lane")
				r.forge(ctx, dear)
				require.Equal(t, !final, r.journaled(ctx, nth(0)))

				queued, peers := nth(2), op{Account: "a", Nonce: 2, Price: 50}
				r.submit(ctx, nil, queued)
				r.offer(ctx, "peer", nil, peers)
				r.forge(ctx, nth(1), peers)
				require.Equal(t, !final, r.journaled(ctx, queued))
			})
		})
	}
}

func TestOpenTriesTheJournalInItsOrder(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		guest, remote, later := op{Account: "guest"}, op{Account: "b"}, op{Account: "c"}
		r.cfg.Ledger = strict{r.cfg.Ledger.(sequenced), func(s *book, o op) error {
			if o == guest && s == nil { // any transaction before it will do
				return errFunds
			}
			return nil
		}}
		r.run(ctx, func() {
			require.NoError(t, r.pool.Offer(ctx, remote.raw()))
			r.submit(ctx, nil, guest, later)
		})
		r.run(ctx, func() {
			r.expect(ctx, guest, Refused, errFunds)
			r.forge(ctx)
			require.Equal(t, []op{later, guest}, r.pending(ctx))
		})
	})
}

func TestWhatAMoveChecksAgain(t *testing.T) {
	const all = -1
	due := chain.Tip{Point: chain.Point{Slot: 1}}
	bids := []*bid[any]{{item: &item[any]{traits: Traits{Parts: []string{"x", "1"}}}}}
	for name, c := range map[string]struct {
		move move[any, any]
		want int
	}{
		"the first move":        {move[any, any]{first: true}, all},
		"after unknown blocks":  {move[any, any]{blind: true}, all},
		"a block at the slot":   {move[any, any]{event: Move{To: due, Added: 1}}, 1},
		"no new block":          {move[any, any]{event: Move{To: due}}, 0},
		"several blocks":        {move[any, any]{event: Move{To: due, Added: 2}}, 1},
		"AllParts among others": {move[any, any]{parts: []string{"x", AllParts}}, all},
		"any part of a bid":     {move[any, any]{bids: bids}, 1},
	} {
		_, cfg := pricedConfig(Limits{CountMax: 10})
		cfg.Ledger = timed{checks: new(atomic.Int64)}
		p, sync, err := openIdle(t.Context(), cfg)
		require.NoError(t, err)
		for i, slot := range []int{1, 0} {
			require.NoError(t, p.Offer(t.Context(), op{Account: fmt.Sprint(i), Price: slot}.raw()))
		}
		near, _, some := sync.near(&c.move, poolOf(p).content.Load(t.Context()))
		require.Equal(t, c.want != all, some, name)
		require.Len(t, near, max(c.want, 0), name)
	}
}

func TestLostBlockForgetsOnlyWhatIsStillInIt(t *testing.T) {
	id, lost, other := nth(0).id(), chain.Tip{BlockNo: 1}, chain.Tip{BlockNo: 2}
	for name, c := range map[string]struct {
		was, want Stage
		at        chain.Tip
	}{
		"in the lost block": {Included, Unknown, lost},
		"in another block":  {Included, Included, other},
		"refused on it":     {Refused, Refused, lost},
		"forgotten":         {Unknown, Unknown, lost},
	} {
		p, sync := idlePool(t)
		require.Equal(t, c.want, query(t.Context(), func(tx *stm.Tx) Stage {
			if c.was != Unknown {
				sync.put(tx, record[any]{id: id, stage: c.was, end: &verdict{at: c.at}})
			}
			sync.record(tx, &move[any, any]{lost: []past{{id, lost}}}, new(pass[any, any]), new(outcome[any]))
			return p.Status(tx, id).Stage
		}), name)
	}
}

func TestMoveRecordsNoMoreStrangersThanTheHistoryHolds(t *testing.T) {
	p, sync := idlePool(t)
	poolOf(p).cfg.Limits.HistoryMax = 2
	m := &move[any, any]{ids: []chain.Hash{{1}, {2}, {3}}}
	require.Equal(t, []bool{false, true, true}, query(t.Context(), func(tx *stm.Tx) (known []bool) {
		sync.record(tx, m, new(pass[any, any]), new(outcome[any]))
		for _, id := range m.ids {
			known = append(known, p.Has(tx, id))
		}
		return known
	}))
}

// A bid gets a ticket that was reserved before those of the transactions that arrive during its move.
func TestBidLeavesALaterArrivalUrgent(t *testing.T) {
	p, sync := idlePool(t)
	it := parsed(t, p, nth(0)).item
	m := &move[any, any]{bids: []*bid[any]{{it, false, cell.NewPromise[*local[any]]()}}}
	require.True(t, query(t.Context(), func(tx *stm.Tx) bool {
		poolOf(p).own.Set(tx, 9)
		sync.record(tx, m, &pass[any, any]{revived: []slot[any]{{3, it}}}, new(outcome[any]))
		return p.Lane("peer").Urgent(tx, 8)
	}))
}

func TestOnlyADearerQueuedRivalKeepsAJournalEntryOut(t *testing.T) {
	for price, excluded := range map[int]bool{16: false, 17: true} {
		p, sync := idlePool(t)
		require.NoError(t, p.Offer(t.Context(), op{Account: "a", Nonce: 1, Price: price, Pad: "x"}.raw()))
		entry := parsed(t, p, nth(1)).item
		sync.kept.put(&kept[any]{local: &local[any]{item: entry}, aside: true})
		m := &move[any, any]{gone: map[chain.Hash]error{}}
		sync.excludeReplaced(t.Context(), m)
		require.Equal(t, excluded, m.gone[entry.id] != nil, "price %d", price)
	}
}

func TestPassChecksNothingAfterALocalFailure(t *testing.T) {
	checks := 0
	q := pass[any, any]{check: func(s, _ any) (any, error) {
		checks++
		return s, ledger.ErrLocal
	}}
	for range 2 {
		require.False(t, q.add(slot[any]{item: new(item[any])}))
	}
	require.Equal(t, 1, checks)
}

// The state or the block of a move is gone, because the selection returns to the pool's tip.
func TestRejectionOutlastsAMoveThatBeginsAgain(t *testing.T) {
	for _, c := range []struct {
		failure error
		bid     bool // a bid is a reason of its own for another move
	}{{ledger.ErrLocal, false}, {errNoBlock, false}, {errNoBlock, true}} {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			rejected, stays := op{Account: "b"}, nth(0)
			r.cfg.Ledger = strict{r.cfg.Ledger.(sequenced), func(s *book, _ op) error {
				if nonce, _ := s.of("pruned"); nonce > 0 {
					return ledger.ErrLocal
				}
				return nil
			}}
			r.cfg.Tracer = func(ctx context.Context, e Event) {
				if e.Move.To.BlockNo == 1 { // the next move finds both the rejection and the block
					r.reject(ctx, errUnfit, rejected)
					if c.bid {
						stays.Price = 50
						require.True(t, parsed(t, r.pool, stays).postReplacement(ctx, stays.raw(), nil))
					}
					r.forge(ctx, op{Account: "pruned"})
				}
			}
			r.cfg.Block = func(ctx context.Context, at chain.Point) (chain.Block, error) {
				if r.tip(ctx).BlockNo == 2 {
					require.NoError(t, r.choose(ctx, query(ctx, r.pool.Lagging().Snapshot).Tip, c.failure == errNoBlock))
				}
				return r.block(ctx, at)
			}
			r.run(ctx, func() {
				r.offer(ctx, "peer", nil, nth(0), rejected)
				r.forge(ctx)
				r.pause(ctx)
				r.pause(ctx)
				require.Equal(t, []op{stays}, r.pending(ctx), "%+v", c)
			})
		})
	}
}

func TestBidThatAlsoReturnsFromABlockIsNotRefused(t *testing.T) {
	p, sync := idlePool(t)
	base := poolOf(p).content.Load(t.Context())
	m := &move[any, any]{target: target[any]{state: base.state}, back: map[chain.Hash]bool{}}
	m.giveBack(parsed(t, p, nth(0)).item)
	m.bids = []*bid[any]{{item: parsed(t, p, nth(0)).item}}
	require.Empty(t, sync.pass(m, base, nil).refused)
}

func TestTicketsOfAMoveGrowAndStayWithinThoseReserved(t *testing.T) {
	ctx := t.Context()
	p, sync := idlePool(t)
	m := &move[any, any]{target: target[any]{state: (*book)(nil)}, back: map[chain.Hash]bool{}}
	for _, account := range []string{"b", "c", "d", "e"} {
		require.NoError(t, p.Offer(ctx, op{Account: account, Price: 9}.raw()))
		m.bids = append(m.bids, &bid[any]{item: parsed(t, p, op{Account: "new " + account}).item})
	}
	m.giveBack(parsed(t, p, op{Account: "c"}).item) // its dearer rival moves to the front
	m.parts = []string{AllParts}
	base, last, err := sync.reserve(ctx, m)
	require.NoError(t, err)
	placed := sync.pass(m, base, nil).placed
	require.Len(t, placed, 8)
	for i, s := range placed[1:] {
		require.Greater(t, s.ticket, placed[i].ticket)
		require.LessOrEqual(t, s.ticket, last)
	}
}
