package mempool

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// raised returns a transaction with a higher price, whose bytes are one longer.
func raised(o op) op {
	o.Price = 100
	return o
}

func TestNoLimitRefusesALocalReplacement(t *testing.T) {
	size := len(nth(0).raw())
	for name, test := range map[string]struct {
		limits Limits
		first  int // the lowest of three nonces; from 1 on they are queued
	}{
		"journal":                 {Limits{LocalMax: 3}, 0},
		"bytes":                   {Limits{BytesMax: 3 * size}, 0},
		"journal of queued ones":  {Limits{LocalMax: 3}, 1},
		"bytes of queued ones":    {Limits{BytesMax: 3 * size}, 1},
		"queue":                   {Limits{QueueMax: 3}, 1},
		"bytes of the same queue": {Limits{QueueBytesMax: 3 * size}, 1},
	} {
		for _, final := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", final ", final), func(t *testing.T) {
				withQueue(t, 1, test.limits, func(ctx context.Context, r *queueRig) {
					r.cfg.Final = final
					ops := []op{nth(test.first), nth(test.first + 1), nth(test.first + 2)}
					stage := []Stage{Pending, Queued}[test.first]
					r.run(ctx, func() {
						r.submit(ctx, nil, ops...)
						r.submit(ctx, ErrFull, nth(test.first+3))
						for i, o := range ops {
							ops[i] = raised(o)
							r.submit(ctx, nil, ops[i])
							require.True(t, holds(r.cfg.Store, ops[i].raw()))
						}
						r.submit(ctx, ErrFull, nth(test.first+3))
					})
					r.run(ctx, func() {
						for _, o := range ops {
							r.expect(ctx, o, stage, nil)
						}
					})
				})
			})
		}
	}
}

func TestReplacementsDoNotGrowAFullJournal(t *testing.T) {
	for _, nonce := range []int{0, 1} { // pending, and queued
		withQueue(t, 1, Limits{LocalMax: 2}, func(ctx context.Context, r *queueRig) {
			r.run(ctx, func() {
				o := nth(nonce)
				r.submit(ctx, nil, o)
				for o.Price < purse/2 {
					replaced := o
					o.Price *= 2
					r.submit(ctx, nil, o)
					require.Equal(t, Refused, statusAtOwnTip(ctx, r, replaced).Stage)
					require.LessOrEqual(t, query(ctx, r.pool.Stats).Local, 2)
				}
				require.True(t, holds(r.cfg.Store, o.raw()))
			})
		})
	}
}

func statusAtOwnTip(ctx context.Context, r *queueRig, o op) Status {
	return query(ctx, func(tx *stm.Tx) Status { return r.pool.Lagging().Status(tx, o.id()) })
}

func TestFullJournalTakesTheReplacementOfAPeersTransaction(t *testing.T) {
	withQueue(t, 1, Limits{LocalMax: 2}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.offer(ctx, "peer", nil, nth(0))
			r.submit(ctx, nil, nth(1), nth(2))
			r.submit(ctx, ErrFull, op{Account: "a", Price: 17}, op{Account: "b", Price: 500})
			r.submit(ctx, nil, raised(nth(0)))
			require.Equal(t, []op{raised(nth(0)), nth(1), nth(2)}, r.pending(ctx))
		})
	})
}

func TestReplacementsOverdrawTheJournalOnlySoFar(t *testing.T) {
	for _, l := range []Limits{
		{LocalMax: 1, CountMax: 2, QueueMax: 1, BytesMax: 1000},
		{LocalMax: 100, CountMax: 100, BytesMax: 20, QueueBytesMax: 10},
	} {
		j := newJournal[op](store.NewMemory(), l)
		reserve := func(tx *stm.Tx) error { return j.reserveFor(tx, 10, true) }
		for range 6 {
			require.NoError(t, stm.Do(t.Context(), reserve))
		}
		require.ErrorIs(t, stm.Do(t.Context(), reserve), ErrFull)
	}
}

func TestFullLanesTakeAReplacementThatIsNoLarger(t *testing.T) {
	withQueue(t, 1, Limits{RemoteMax: 2}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.offer(ctx, "first", nil, nth(0))
			r.offer(ctx, "second", nil, op{Account: "b"})
			r.offer(ctx, "third", ErrFull, raised(nth(0)))
			r.offer(ctx, "third", nil, op{Account: "a", Price: 99})
		})
	})
}

func TestLaneOverItsShareOfTheQueueTakesAReplacementThatIsNoLarger(t *testing.T) {
	withQueue(t, 1, Limits{QueueMax: 12}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.offer(ctx, "first", nil, nth(1), nth(2), nth(3), nth(4))
			r.offer(ctx, "second", nil, nth(5))
			r.offer(ctx, "third", nil, nth(6))
			r.offer(ctx, "first", ErrEarly, raised(nth(1)))
			r.offer(ctx, "first", nil, op{Account: "a", Nonce: 1, Price: 99})
		})
	})
}
