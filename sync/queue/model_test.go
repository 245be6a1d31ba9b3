package queue_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/prop/proptest"
	"github.com/synodkit/synod/sync/queue"
)

// listQueue is what a Queue promises, with its reservations. It returns context.Canceled in place of a wait.
type listQueue struct {
	prop.Props
	held   []int // oldest first
	places []*queue.Place[int]
	closed bool
}

func (l *listQueue) reserve() error {
	switch {
	case l.closed:
		return prop.ErrClosed
	case l.Capacity == prop.Unbounded || len(l.held)+len(l.places) < l.Capacity:
		return nil
	case l.Full == prop.Waits:
		return context.Canceled
	}
	return prop.ErrFull
}

func (l *listQueue) put(v int) (lost prop.Lost[int], err error) {
	err = l.reserve()
	if err != nil && (err != prop.ErrFull || l.Full == prop.Rejects) {
		return lost, err
	}
	l.held = append(l.held, v)
	if err != nil {
		lost = prop.Lost[int]{Value: l.victim(), Any: true}
		l.remove(func(v int) bool { return v == lost.Value })
	}
	return lost, nil
}

func (l *listQueue) victim() int {
	newestFirst := turns(prop.LIFO, l.held)
	switch l.Full {
	case prop.DropsOldest:
		return l.held[0]
	case prop.EvictsLeast:
		return slices.MinFunc(newestFirst, proptest.ByClass)
	case prop.SharesFairly:
		shares := make([]int, 4)
		for _, v := range l.held {
			shares[proptest.Class(v)]++
		}
		if most := slices.Max(shares); shares[proptest.Class(newestFirst[0])] < most {
			return newestFirst[slices.IndexFunc(newestFirst, ofClass(slices.Index(shares, most)))]
		}
	}
	return newestFirst[0]
}

func (l *listQueue) takeFirst(match func(int) bool) (int, error) {
	for _, v := range turns(l.Order, l.held) {
		if match(v) {
			l.remove(func(held int) bool { return held == v })
			return v, nil
		}
	}
	if l.closed && len(l.held)+len(l.places) == 0 {
		return 0, prop.ErrClosed
	}
	return 0, context.Canceled
}

func (l *listQueue) remove(match func(int) bool) { l.held = slices.DeleteFunc(l.held, match) }

func ofClass(class int) func(int) bool { return func(v int) bool { return proptest.Class(v) == class } }

func anyValue(int) bool { return true }

// step applies one operation to the list and to q, under a context that has ended.
func (l *listQueue) step(ctx context.Context, t *testing.T, q *queue.Queue[int], op, v int) {
	match := ofClass(proptest.Class(v))
	switch {
	case op < 22:
		want, wantErr := l.put(v)
		lost, err := prop.Send(ctx, q, v)
		require.ErrorIs(t, err, wantErr)
		require.Equal(t, want, lost)
	case op < 34:
		take := func(tx *stm.Tx) (int, error) { return q.TakeFirst(tx, match) }
		if op%2 == 0 {
			take, match = q.Take, anyValue
		}
		want, wantErr := l.takeFirst(match)
		got, err := stm.Atomically(ctx, take)
		require.ErrorIs(t, err, wantErr)
		require.Equal(t, want, got)
	case op < 37:
		inTx(t, func(tx *stm.Tx) { q.Remove(tx, match) })
		l.remove(match)
	case op < 43:
		place, err := stm.Atomically(ctx, q.Reserve)
		require.ErrorIs(t, err, l.reserve())
		if err == nil {
			l.places = append(l.places, place)
		}
	case op == 43:
		inTx(t, q.Close)
		l.closed = true
	case len(l.places) > 0:
		place := l.places[0]
		l.places = l.places[1:]
		if op%2 == 0 {
			inTx(t, func(tx *stm.Tx) { place.Fill(tx, v) })
			l.held = append(l.held, v)
		}
		inTx(t, place.Release)
		inTx(t, place.Release)
		require.Panics(t, func() { inTx(t, func(tx *stm.Tx) { place.Fill(tx, v) }) })
	}
}

func TestReservationsPicksAndOverflowAgreeWithAList(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r := rand.New(rand.NewPCG(1, 2))
	check := func(q *queue.Queue[int], want prop.Props) {
		require.Equal(t, want, q.Props())
		list := listQueue{Props: want}
		for n := range 60 {
			list.step(ctx, t, q, r.IntN(50), 4*n+r.IntN(4))
			held := stm.Peek(ctx, func(tx *stm.Tx) []int { return append(slices.Collect(q.All(tx)), q.Len(tx)) })
			require.Equal(t, append(turns(want.Order, list.held), len(list.held)), held, "%+v", want)
		}
	}
	for round := range 12 {
		n := 1 + round%6
		check(queue.Unbounded[int](new(queue.Gauge)), prop.Props{Order: prop.FIFO, Capacity: prop.Unbounded, Full: prop.Waits})
		for _, policy := range []struct {
			full queue.Full[int]
			kind prop.Full
		}{
			{queue.Full[int]{}, prop.Waits},
			{queue.Wait[int](), prop.Waits},
			{queue.Reject[int](), prop.Rejects},
			{queue.DropNewest[int](), prop.DropsNewest},
			{queue.DropOldest[int](), prop.DropsOldest},
			{queue.EvictLeast(proptest.ByClass), prop.EvictsLeast},
			{queue.FairShare(proptest.Class), prop.SharesFairly},
		} {
			check(queue.FIFO(n, policy.full), prop.Props{Order: prop.FIFO, Capacity: n, Full: policy.kind})
			check(queue.LIFO(n, policy.full), prop.Props{Order: prop.LIFO, Capacity: n, Full: policy.kind})
			check(queue.Priority(n, proptest.ByClass, policy.full), prop.Props{Order: prop.ByValue, Capacity: n, Full: policy.kind})
		}
	}
}
