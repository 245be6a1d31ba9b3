package mempool

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cell"
)

func (r *queueRig) tip(ctx context.Context) chain.Tip { return r.now.Load(ctx).fragment.Tip() }

func (r *queueRig) status(ctx context.Context, o op) Status {
	return query(ctx, func(tx *stm.Tx) Status { return r.pool.Status(tx, o.id()) })
}

func (r *queueRig) offer(ctx context.Context, lane string, want error, ops ...op) {
	for _, o := range ops {
		require.ErrorIs(r.t, r.pool.Lane(lane).Offer(ctx, o.raw()), want, "%v", o)
		r.pause(ctx)
	}
}

// traceMoves returns the event of the pool's last move.
func (r *queueRig) traceMoves() *Event {
	last := new(Event)
	r.cfg.Tracer = func(_ context.Context, e Event) {
		if e.Kind() == "moved" {
			*last = e
		}
	}
	return last
}

func TestEventsAndCountsOfQueuedAndReplacedTransactions(t *testing.T) {
	withQueue(t, 1, Limits{QueueAgeMax: 1}, func(ctx context.Context, r *queueRig) {
		var seen []Event
		r.cfg.Tracer = func(_ context.Context, e Event) {
			if e.Stage != Unknown {
				seen = append(seen, e)
			}
		}
		entered := func(stage Stage, o op, local bool) Event {
			return Event{Stage: stage, ID: o.id(), Local: local, Bytes: len(o.raw()), Tip: r.tip(ctx)}
		}
		refused := func(why error, o op, local bool) Event {
			return Event{Stage: Refused, ID: o.id(), Local: local, Tip: r.tip(ctx), Err: why}
		}
		traced := func(want ...Event) {
			require.Len(t, seen, len(want))
			for i, e := range seen {
				require.ErrorIs(t, e.Err, want[i].Err)
				require.Equal(t, e.Stage.String(), e.Kind())
				e.Err = want[i].Err
				require.Equal(t, want[i], e)
			}
			seen = nil
		}
		r.run(ctx, func() {
			dear, dearest := op{Account: "a", Nonce: 1, Price: 50}, op{Account: "a", Nonce: 1, Price: 90}
			r.forge(ctx)
			r.submit(ctx, nil, nth(1))
			traced(entered(Queued, nth(1), true))
			r.offer(ctx, "peer", nil, dear)
			traced(refused(ErrReplaced, nth(1), true), entered(Queued, dear, false))
			require.Equal(t, r.tip(ctx), r.status(ctx, nth(1)).At)
			r.submit(ctx, nil, dearest)
			traced(refused(ErrReplaced, dear, false), entered(Queued, dearest, true))
			r.expect(ctx, dear, Unknown, nil)
			r.submit(ctx, nil, nth(0))
			traced(entered(Pending, nth(0), true), entered(Pending, dearest, true))

			replacement := op{Account: "a", Price: 50}
			r.submit(ctx, nil, replacement)
			traced(refused(errNonce, nth(0), true), entered(Pending, replacement, true))
			r.offer(ctx, "peer", errFunds, op{Account: "a", Price: purse + 1})
			r.offer(ctx, "peer", nil, nth(5))
			traced(entered(Queued, nth(5), false))
			r.forge(ctx)
			traced(refused(ErrExpired, nth(5), false))

			size := len(replacement.raw())
			want := Stats{Count: 2, SizeBytes: 2 * size, Local: 4, LocalBytes: 4 * size, Added: 3, Refused: 2}
			require.Equal(t, want, query(ctx, r.pool.Stats))

			for _, lane := range []string{"peer", ""} {
				pending, queued := op{Account: "of " + lane}, op{Account: "of " + lane, Nonce: 2}
				r.offer(ctx, lane, nil, pending, queued)
				traced(entered(Pending, pending, false), entered(Queued, queued, false))
			}
			first, second := op{Account: "b"}, op{Account: "b", Nonce: 1}
			r.submit(ctx, nil, first, second)
			seen = nil
			r.reject(ctx, errUnfit, first)
			traced(refused(errUnfit, first, true), entered(Queued, second, true))
		})
	})
}

func TestMoveIsTracedWithItsBlocks(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		last := r.traceMoves()
		r.cfg.BlockAt = r.blockAt
		r.run(ctx, func() {
			stays, returns := op{Account: "b"}, op{Account: "c"}
			r.forge(ctx, stays)
			r.forge(ctx, returns)
			from := r.tip(ctx)
			r.leap(ctx, 1, 8, nth(0)) // the fork lies before the selection's fragment
			move := Move{From: from, To: r.tip(ctx), Added: 8, Removed: 1, Included: 1, Returned: 1, Count: 1}
			require.Equal(t, Event{Tip: move.To, Move: move}, *last)
			r.expect(ctx, stays, Included, nil)

			r.leap(ctx, 0, 8)
			require.Equal(t, Move{From: move.To, To: r.tip(ctx), Added: 8, Count: 1}, last.Move)
			from = r.tip(ctx)
			r.leap(ctx, 0, 2)
			require.NoError(t, r.choose(ctx, from, true))
			r.pause(ctx)
			require.Equal(t, 2, last.Move.Missing)
		})
	})
}

func TestBidThatEntersWithABlockIsNotTracedAsReturned(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		last := r.traceMoves()
		p, sync, err := openIdle(ctx, r.cfg)
		require.NoError(t, err)
		sync.bids = []*bid[any]{{parsed(t, p, nth(0)).item, false, cell.NewPromise[*local[any]]()}}
		r.forge(ctx)
		now := r.now.Load(ctx)
		require.NoError(t, sync.follow(ctx, target[any]{now.fragment, now.state}))
		require.Equal(t, Move{From: genesis, To: r.tip(ctx), Added: 1, Count: 1}, last.Move)
	})
}

func TestFirstMoveIsTracedOnAChainFromTheZeroTip(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.now.Store(ctx, &selected{fragment: chain.NewFragment(chain.Tip{})})
		r.run(ctx, func() { r.submit(ctx, nil, nth(0)) })
		last := r.traceMoves()
		r.run(ctx, func() { require.Equal(t, Move{Returned: 1, Count: 1}, last.Move) })
	})
}

func TestRefusalNamesItsFirstTipUntilThatMayBeGone(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Index = reachedIndex{fixedIndex{}} // so that no refusal is in doubt
		r.run(ctx, func() {
			remote := op{Account: "b", Price: 1}
			r.submit(ctx, nil, nth(0))
			r.offer(ctx, "peer", nil, remote)
			r.forge(ctx, op{Account: "a"}, op{Account: "b"})
			first := r.tip(ctx)
			r.forge(ctx)
			require.Equal(t, first, r.status(ctx, nth(0)).At)
			r.leap(ctx, 0, 8)
			require.Equal(t, r.tip(ctx), r.status(ctx, nth(0)).At)
			r.expect(ctx, remote, Unknown, nil)
		})
	})
}
