package mempool

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

func TestRejectRemovesOnlyPendingTransactions(t *testing.T) {
	tooLarge := errors.New("too large for a block")
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			pending, queued, unknown := op{Account: "b"}, nth(1), nth(2)
			r.submit(ctx, nil, pending, queued)
			require.ErrorContains(t, r.pool.Reject(ctx, Rejection{ID: pending.id()}), "Rejection.Err is missing")
			for _, o := range []op{pending, queued, unknown} {
				require.NoError(t, r.pool.Reject(ctx, Rejection{o.id(), tooLarge}))
			}
			r.pause(ctx)
			r.expect(ctx, pending, Refused, tooLarge)
			r.expect(ctx, queued, Queued, nil)
			r.expect(ctx, unknown, Unknown, nil)
		})
	})
}

func TestMalformedJournalEntryIsDroppedAndReported(t *testing.T) {
	mem, malformed := store.NewMemory(), op{Account: "b", Bad: true}
	put(t, mem, entryKey(0), malformed.raw())
	put(t, mem, entryKey(1), nth(0).raw())
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Store = mem.Reopen()
		var refused []Event
		r.cfg.DropMalformed = true
		r.cfg.Tracer = func(_ context.Context, e Event) {
			if e.Stage == Refused {
				refused = append(refused, e)
			}
		}
		r.run(ctx, func() {
			r.pause(ctx)
			r.expect(ctx, malformed, Refused, ErrMalformed)
			r.expect(ctx, nth(0), Pending, nil)
		})
		require.False(t, holds(r.cfg.Store, malformed.raw()))
		require.Len(t, refused, 1)
		require.ErrorIs(t, refused[0].Err, errSignature)
	})
}
