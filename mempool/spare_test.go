package mempool

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFullJournalTakesOnePendingTransactionAtEachTip(t *testing.T) {
	withQueue(t, 1, Limits{LocalMax: 1}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			for nonce := range 3 * r.k {
				r.submit(ctx, nil, nth(nonce))
				r.submit(ctx, ErrFull, nth(nonce+1))
				r.forge(ctx, nth(nonce))
				require.LessOrEqual(t, query(ctx, r.pool.Stats).Local, r.k)
			}
			r.submit(ctx, nil, op{Account: "b"})
			r.leap(ctx, 1, 1, nth(3*r.k-1), op{Account: "b"}) // a rival of the same height leaves nothing pending
			r.submit(ctx, nil, op{Account: "c"})
			_, err := r.pool.Submit(ctx, op{Account: "d"}.raw())
			require.ErrorContains(t, err, "Limits.LocalMax is 1 ")
			require.ErrorContains(t, err, "higher limits allow more")
		})
	})
}

func TestOnlyANewPendingTransactionGetsTheSparePlace(t *testing.T) {
	for _, final := range []bool{false, true} {
		withQueue(t, 1, Limits{LocalMax: 1}, func(ctx context.Context, r *queueRig) {
			r.cfg.Final = final
			r.run(ctx, func() {
				included, queued, underpriced := op{Account: "b"}, nth(2), op{Account: "a", Price: 17}
				r.submit(ctx, nil, nth(0))
				r.forge(ctx, included)
				r.submit(ctx, ErrFull, queued)
				r.submit(ctx, map[bool]error{false: errNonce, true: ErrFull}[final], underpriced)
				if final {
					r.submit(ctx, ErrFull, nth(1))
				} else {
					r.submit(ctx, ErrFull, included)
					r.submit(ctx, nil, nth(1))
				}
			})
		})
	}
}

func TestRejectionsNeitherCloseNorGrowAFullJournal(t *testing.T) {
	withQueue(t, 1, Limits{LocalMax: 1}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			for price := range 10 {
				o := op{Account: "a", Price: price}
				r.submit(ctx, nil, o)
				r.reject(ctx, errUnfit, o)
				r.pause(ctx)
				r.expect(ctx, o, Refused, errUnfit)
				require.Equal(t, 1, query(ctx, r.pool.Stats).Local)
			}
		})
	})
}

// Refused entries stay for K blocks even with Final, and on a chain that rests no block comes for them.
func TestFinalJournalThatIsFullOfRefusedEntriesTakesOneTransaction(t *testing.T) {
	withQueue(t, 1, Limits{LocalMax: 1}, func(ctx context.Context, r *queueRig) {
		r.cfg.Final = true
		r.run(ctx, func() {
			for price := range 10 {
				o := op{Account: "b", Price: price}
				r.submit(ctx, nil, o)
				r.submit(ctx, ErrFull, op{Account: "c"})
				r.reject(ctx, errUnfit, o)
				r.pause(ctx)
				require.Equal(t, 1, query(ctx, r.pool.Stats).Local)
			}
			r.submit(ctx, nil, nth(0))
			r.forge(ctx, nth(0))
			r.submit(ctx, nil, nth(1))
		})
	})
}

// No block comes for a transaction whose predecessor is rejected, whether it is then queued or refused.
func TestSparePlaceEndsWithItsRejectedPredecessor(t *testing.T) {
	for _, queues := range []bool{true, false} {
		withQueue(t, 1, Limits{LocalMax: 1}, func(ctx context.Context, r *queueRig) {
			if !queues {
				r.cfg.Ledger = bank{}
			}
			r.run(ctx, func() {
				r.submit(ctx, nil, op{Account: "b"})
				r.forge(ctx, op{Account: "b"})
				r.offer(ctx, "peer", nil, nth(0))
				r.submit(ctx, nil, nth(1))
				r.reject(ctx, errUnfit, nth(0))
				require.Empty(t, r.pending(ctx))
				r.submit(ctx, nil, op{Account: "c"})
				require.Equal(t, 2, query(ctx, r.pool.Stats).Local)
				r.expect(ctx, nth(1), Refused, ErrRefused)

				r.offer(ctx, "peer", nil, nth(0))
				r.reject(ctx, errUnfit, nth(0))
				r.expect(ctx, op{Account: "c"}, Pending, nil)
				require.True(t, r.journaled(ctx, op{Account: "c"}))
			})
		})
	}
}
