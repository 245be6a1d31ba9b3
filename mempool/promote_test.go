package mempool

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPeersTransactionsReturnToTheQueueOnlyWithinItsLimitsAndTheLedgers(t *testing.T) {
	for queueMax, queued := range map[int]int{6: 2, 100: 8} {
		withQueue(t, 1, Limits{QueueMax: queueMax}, func(ctx context.Context, r *queueRig) {
			r.run(ctx, func() {
				for nonce := range 12 {
					r.offer(ctx, "peer", nil, nth(nonce))
				}
				r.reject(ctx, errUnfit, nth(0))
				require.Equal(t, queued, query(ctx, r.pool.Stats).Queued)
				require.EqualValues(t, 12-queued, query(ctx, r.pool.Stats).Refused)
			})
		})
	}
}

func TestOnlyALocalTransactionWaitsBehindAQueuedOneAgainstTheLedger(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		var verdict error
		r.cfg.Ledger = strict{r.cfg.Ledger.(sequenced), func(_ *book, o op) error {
			if o.Nonce > 1 {
				return verdict
			}
			return nil
		}}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(1), nth(2))
			r.offer(ctx, "peer", nil, nth(3))
			verdict = errFunds
			r.forge(ctx)
			r.expect(ctx, nth(2), Queued, nil)
			r.expect(ctx, nth(3), Refused, errFunds)
		})
	})
}

func TestQueuedPredecessorDoesNotSaveWhatThePoolHasRemoved(t *testing.T) {
	withQueue(t, 1, Limits{AgeMax: 2}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			expired, rejected := nth(2), op{Account: "b", Nonce: 2}
			r.submit(ctx, nil, expired)
			r.forge(ctx)
			r.submit(ctx, nil, nth(0), nth(1), op{Account: "b"}, op{Account: "b", Nonce: 1}, rejected)
			r.reject(ctx, errUnfit, op{Account: "b"}, rejected)
			r.expect(ctx, rejected, Refused, errUnfit)
			r.forge(ctx)
			r.reject(ctx, errUnfit, nth(0))
			r.expect(ctx, nth(1), Queued, nil)
			r.expect(ctx, expired, Refused, ErrExpired)
			require.EqualValues(t, 4, query(ctx, r.pool.Stats).Refused, "neither passes through the queue")
		})
	})
}

func TestTransactionWithoutASenderIsNeverQueued(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			first, second := op{}, op{Nonce: 1}
			r.submit(ctx, ErrEarly, second)
			r.submit(ctx, nil, first, second)
			r.reject(ctx, errUnfit, first)
			r.expect(ctx, second, Refused, ErrEarly)
		})
	})
}

func TestEntriesWithoutASenderKeepTheirOrder(t *testing.T) {
	p, sync := idlePool(t)
	var entries []*kept[any]
	for _, o := range []op{{Nonce: 1}, {Nonce: 0}} {
		entries = append(entries, &kept[any]{local: &local[any]{item: parsed(t, p, o).item}})
	}
	require.Equal(t, entries, sync.inSequence(entries))
}

func TestPromotedTransactionCountsForItsLaneUnlessItIsLocal(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.offer(ctx, "peer", nil, nth(1), nth(2))
			r.submit(ctx, nil, nth(2), nth(0))
			held, _ := query2(ctx, r.pool.Lane("peer").Held)
			require.Equal(t, 1, held)
			require.Empty(t, r.keys(progressMarkPrefix), "a queued transaction has not run")
		})
	})
}

func TestQueueIsReviewedFromTheLowestNonce(t *testing.T) {
	g, want := newGaps[any](), []sequence{{"b", 1}, {"a", 2}, {"b", 2}, {"c", 2}, {"a", 3}}
	for _, at := range want {
		g = g.with(at, &item[any]{})
	}
	require.Equal(t, want, g.sorted())
}

func TestPeersTransactionIsPromotedOnlyWithinItsLanesShare(t *testing.T) {
	withQueue(t, 1, Limits{RemoteMax: 3}, func(ctx context.Context, r *queueRig) {
		r.cfg.Ledger = struct { // a Sequencer need not be a Describer
			Ledger[*book, op]
			Sequencer[op]
		}{r.cfg.Ledger, sequenced{}}
		r.run(ctx, func() {
			r.offer(ctx, "peer", nil, nth(1), nth(2), nth(0))
			require.Equal(t, []op{nth(0), nth(1)}, r.pending(ctx))
			r.expect(ctx, nth(2), Queued, nil)
		})
	})
}
