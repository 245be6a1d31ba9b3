package mempool

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// A rollback fills the pool, and more transactions arrive while the move checks the others.
func TestArrivalsStayOrAreRefusedWhenAMoveMakesRoom(t *testing.T) {
	w := newWorld(3)
	w.manual(t, func(ctx context.Context, p *testPool, h *hooks, follow func()) {
		poolOf(p).cfg.Limits.CountMax = 3
		returned, pending, local, remote := nth(0), op{Account: "b"}, op{Account: "c"}, op{Account: "d"}
		_, err := w.grow(ctx, returned.raw())
		require.NoError(t, err)
		follow()
		require.NoError(t, p.Offer(ctx, pending.raw()))
		require.NoError(t, w.choose(ctx, genesis, false))
		h.arranged = func() {
			_, err := admit(ctx, p, local)
			require.NoError(t, err)
			require.NoError(t, p.Offer(ctx, remote.raw()))
		}
		follow()
		require.Equal(t, []op{returned, pending, local}, pendingOps(t, ctx, w, p))
		require.ErrorIs(t, query(ctx, func(tx *stm.Tx) Status { return p.Status(tx, remote.id()) }).Err, ErrFull)
	})
}

// reserving is the priced bank where the account "validator" never gives way.
type reserving struct{ priced }

func (l reserving) Traits(o op) Traits {
	traits := l.priced.Traits(o)
	traits.Reserved = o.Account == "validator"
	return traits
}

func TestLocalTransactionOfAnyPositiveValueEvictsAllButReservedOnes(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Ledger, r.cfg.Limits.CountMax = reserving{}, 4
		r.run(ctx, func() {
			r.offer(ctx, "", nil, op{Account: "validator"}, nth(0), nth(1), nth(2))
			r.submit(ctx, ErrFull, op{Account: "free"})
			r.offer(ctx, "", ErrFull, op{Account: "not local", Price: 1})
			locals := []op{{Account: "dearer", Price: 50}, {Account: "equal", Price: 16}, {Account: "cheaper", Price: 1}}
			r.submit(ctx, nil, locals...)
			require.Equal(t, append([]op{{Account: "validator"}}, locals...), r.pending(ctx))
		})
	})
}

func TestWhatLocalTransactionsNeedGivesWayLastUnlessItIsReserved(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Ledger, r.cfg.Limits.CountMax = reserving{}, 5
		r.run(ctx, func() {
			adopted, dear := op{Account: "b"}, op{Account: "c", Price: 50}
			reserved, next := op{Account: "validator"}, op{Account: "validator", Nonce: 1}
			r.offer(ctx, "peer", nil, adopted)
			r.offer(ctx, "", nil, reserved, nth(0))
			r.submit(ctx, nil, adopted, next, nth(1), dear)
			require.Equal(t, []op{adopted, reserved, next, dear}, r.pending(ctx))
		})
	})
}

func TestLanesHaveTheGreaterHalfOfTheCostAndGetItBack(t *testing.T) {
	withQueue(t, 1, Limits{CostMax: 7}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			first, second := op{Account: "b", Pad: "1234"}, op{Account: "c", Pad: "1234"}
			r.offer(ctx, "peer", ErrFull, op{Account: "b", Pad: "12345"})
			r.offer(ctx, "peer", nil, nth(0), nth(1), first)
			r.forge(ctx, first) // it touches too little for a check of all
			r.offer(ctx, "peer", nil, second)
		})
	})
}

func TestBidEvictsOnlyFromItsOwnLane(t *testing.T) {
	withQueue(t, 1, Limits{RemoteMax: 7}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			others, dear := op{Account: "other", Price: 1}, op{Account: "b", Price: 50}
			r.offer(ctx, "other", nil, others)
			r.offer(ctx, "peer", nil, nth(0), nth(1), nth(2), nth(3), dear)
			require.Equal(t, []op{others, nth(0), nth(1), nth(2), dear}, r.pending(ctx))
		})
	})
}

func TestOnlyALaneThatGrowsBeyondItsShareByBidsIsCrowded(t *testing.T) {
	limits := &Limits{CountMax: 100, RemoteMax: 10}
	holding := func(count int) lanes { return lanes{}.with("peer", share{count: count}) }
	for _, c := range []struct {
		before, after int
		bid, want     bool
	}{
		{6, 8, true, false}, // four were free
		{6, 9, true, true},
		{6, 9, false, false},
		{0, 11, true, true},
		{9, 9, true, false},
	} {
		crowd := crowd{limits: limits, was: holding(c.before), lanes: holding(c.after), bids: map[string]bool{"peer": c.bid}}
		require.Equal(t, c.want, crowd.over(), "%+v", c)
		require.Equal(t, c.want, crowd.crowded("peer"), "%+v", c)
	}
}

func TestLocalBidsGetTheRoomInTheirOrder(t *testing.T) {
	m := &move[any, any]{gone: map[chain.Hash]error{}}
	var line []worth[any]
	for i, cost := range []int{9, 6, 5, 4} {
		it := &item[any]{id: chain.Hash{byte(cost)}, traits: Traits{Cost: cost, Parts: []string{fmt.Sprint(cost)}}}
		m.bids = append(m.bids, &bid[any]{item: it, own: true})
		if i > 0 { // the ledger has refused the first
			line = append(line, worth[any]{slot: slot[any]{item: it}})
		}
	}
	require.True(t, m.refuseExcess(line, []bool{true, true, true}, share{count: 10, cost: 10}))
	require.Equal(t, map[chain.Hash]error{{5}: ErrFull}, m.gone)
	require.Equal(t, []string{"5"}, m.parts, "its part is checked again")
}

func TestLocalTransactionNeedsEarlierOnesThroughOthers(t *testing.T) {
	var line []worth[any]
	for _, parts := range [][]string{{"a"}, {"x"}, {"a", "b"}, {"b"}, {"b"}} {
		line = append(line, worth[any]{slot: slot[any]{item: &item[any]{traits: Traits{Parts: parts}}}})
	}
	local := []bool{false, false, false, true, false}
	require.Equal(t, []bool{true, false, true, false, false}, needed(line, local, true))
}

func TestFloorOfALaneIsTheBestThatGaveWay(t *testing.T) {
	m := &move[any, any]{gone: map[chain.Hash]error{}, floors: map[string]rate{}}
	for _, value := range []uint64{2, 3, 1} {
		m.dismiss(worth[any]{slot[any]{item: &item[any]{lane: "peer"}}, rate{value: value}})
	}
	require.Equal(t, map[string]rate{"peer": {value: 3}}, m.floors)
}

func TestForgottenTransactionsReturnAndMayGiveWay(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Limits = Limits{CountMax: 2, HistoryMax: 1}
		r.run(ctx, func() {
			r.forge(ctx, nth(0), nth(1), nth(2), nth(3))
			r.leap(ctx, 1, 1)
			require.Equal(t, []op{nth(0), nth(1)}, r.pending(ctx))
		})
	})
}

func TestAgeCountsFromARollbackOrARestart(t *testing.T) {
	withQueue(t, 1, Limits{AgeMax: 2}, func(ctx context.Context, r *queueRig) {
		expiresAfterTwoBlocks := func(o op) {
			r.forge(ctx)
			r.expect(ctx, o, Pending, nil)
			r.forge(ctx)
			r.expect(ctx, o, Refused, ErrExpired)
		}
		r.run(ctx, func() {
			r.leap(ctx, 0, 2)
			r.forge(ctx, op{Account: "b"})
			r.leap(ctx, 1, 2)
			expiresAfterTwoBlocks(op{Account: "b"})
			r.submit(ctx, nil, nth(0))
			r.forge(ctx)
		})
		r.run(ctx, func() { expiresAfterTwoBlocks(nth(0)) })
	})
}
