package mempool

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

var errUnfit = errors.New("no block can hold it")

func (r *queueRig) reject(ctx context.Context, why error, ops ...op) {
	var rejections []Rejection
	for _, o := range ops {
		rejections = append(rejections, Rejection{o.id(), why})
	}
	require.NoError(r.t, r.pool.Reject(ctx, rejections...))
	r.pause(ctx)
}

func TestRejectionLastsAsLongAsAJournalEntry(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		local, evicted, remote := op{Account: "a"}, op{Account: "b"}, op{Account: "c"}
		r.run(ctx, func() {
			r.submit(ctx, nil, local, evicted)
			r.offer(ctx, "peer", nil, remote)
			r.reject(ctx, errUnfit, local)
			r.reject(ctx, fmt.Errorf("others need its room: %w", ErrFull), evicted, remote)
			require.False(t, r.journaled(ctx, evicted))
			r.offer(ctx, "peer", nil, remote)
			r.forge(ctx)
			r.submit(ctx, errUnfit, local)
			r.offer(ctx, "peer", errUnfit, local)
			require.True(t, query(ctx, func(tx *stm.Tx) bool { return r.pool.Has(tx, local.id()) }))
			require.Equal(t, []op{remote}, r.pending(ctx))
			require.Equal(t, 1, query(ctx, r.pool.Stats).Local)
		})
		r.run(ctx, func() { require.Equal(t, []op{local}, r.pending(ctx)) })
		require.ErrorIs(t, r.pool.Reject(ctx), ErrClosed)
	})
}

func TestRejectRemovesOnlyPendingTransactions(t *testing.T) {
	tooLarge := errors.New("too large for a block")
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			pending, queued, unknown := op{Account: "b"}, nth(1), nth(2)
			r.submit(ctx, nil, pending, queued)
			require.ErrorContains(t, r.pool.Reject(ctx, Rejection{queued.id(), tooLarge}, Rejection{ID: pending.id()}), "Rejection.Err is missing")
			for _, o := range []op{pending, queued, unknown} {
				require.NoError(t, r.pool.Reject(ctx, Rejection{o.id(), tooLarge}))
			}
			r.pause(ctx)
			r.expect(ctx, pending, Refused, tooLarge)
			r.expect(ctx, queued, Queued, nil)
			r.expect(ctx, unknown, Unknown, nil)
			r.forge(ctx, nth(0))
			r.reject(ctx, tooLarge, nth(0))
			r.expect(ctx, nth(0), Included, nil)
		})
	})
}

// The tracer runs after a move's commit, and before its review of the queue.
func TestRejectionOfAQueuedOrIncludedTransactionHasNoLaterEffect(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		queued, included := nth(1), op{Account: "b"}
		r.cfg.Tracer = func(ctx context.Context, e Event) {
			if e.Move.To.BlockNo == 1 {
				r.reject(ctx, errUnfit, queued, included)
				r.forge(ctx, included)
			}
		}
		r.run(ctx, func() {
			r.submit(ctx, nil, queued, included)
			r.forge(ctx, nth(0))
			r.pause(ctx)
			r.pause(ctx)
			r.leap(ctx, 1, 1)
			require.Equal(t, []op{included, queued}, r.pending(ctx))
		})
	})
}

func TestMalformedJournalEntryIsReported(t *testing.T) {
	mem, malformed := store.NewMemory(), op{Account: "b", Bad: true}
	put(t, mem, entryKey(0), malformed.raw())
	put(t, mem, entryKey(1), nth(0).raw())
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Store = mem.Reopen()
		var refused []Event
		r.cfg.Limits.HistoryMax = 1
		r.forge(ctx)
		tip := r.tip(ctx)
		r.cfg.Tracer = func(_ context.Context, e Event) {
			if e.Stage == Refused {
				refused = append(refused, e)
			}
		}
		r.run(ctx, func() {
			r.pause(ctx)
			r.expect(ctx, malformed, Refused, ErrMalformed)
			require.Equal(t, tip, r.status(ctx, malformed).At)
			r.expect(ctx, nth(0), Pending, nil)
			r.forge(ctx, op{Account: "c"})
			r.expect(ctx, malformed, Unknown, nil)
		})
		require.Len(t, refused, 1)
		require.ErrorIs(t, refused[0].Err, errSignature)
		require.Equal(t, Event{Stage: Refused, ID: malformed.id(), Local: true, Tip: tip, Err: refused[0].Err}, refused[0])
	})
}
