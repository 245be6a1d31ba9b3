package cell_test

import (
	"context"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/prop/proptest"
)

// impatient returns a context under which a call fails with context.Canceled instead of waiting.
func impatient(t *testing.T) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

// listBox is what a Mailbox promises to an impatient caller.
type listBox struct {
	capacity      int
	waiting, busy map[int]int
	order         []int // the keys that wait and are not checked out
	closed        bool
}

func (l *listBox) put(v int) error {
	key := proptest.Class(v)
	old, waits := l.waiting[key]
	_, busy := l.busy[key]
	switch {
	case l.closed:
		return prop.ErrClosed
	case waits:
		v = merge(old, v)
	case len(l.waiting) == l.capacity:
		return context.Canceled
	case !busy:
		l.order = append(l.order, key)
	}
	l.waiting[key] = v
	return nil
}

func (l *listBox) take(checkOut bool) (int, error) {
	switch {
	case l.closed && len(l.waiting) == 0:
		return 0, prop.ErrClosed
	case len(l.order) == 0:
		return 0, context.Canceled
	}
	key := l.order[0]
	v := l.waiting[key]
	l.order = slices.Delete(l.order, 0, 1)
	delete(l.waiting, key)
	if checkOut {
		l.busy[key] = v
	}
	return v, nil
}

func (l *listBox) done(key int) {
	delete(l.busy, key)
	if _, waits := l.waiting[key]; waits {
		l.order = append(l.order, key)
	}
}

func TestMailboxWithCheckoutsAgreesWithAList(t *testing.T) {
	ctx, r := impatient(t), rand.New(rand.NewPCG(1, 2))
	for range 100 {
		list := listBox{capacity: 1 + r.IntN(3), waiting: map[int]int{}, busy: map[int]int{}}
		m := cell.NewMailbox(list.capacity, proptest.Class, merge)
		require.Equal(t, prop.Props{Order: prop.FIFO, Capacity: list.capacity, Full: prop.Merges}, m.Checkouts().Props())
		for range 60 {
			v := r.IntN(100)
			key := proptest.Class(v)
			switch op := r.IntN(60); {
			case op < 25:
				_, err := prop.Send(ctx, m, v)
				require.ErrorIs(t, err, list.put(v))
			case op < 40:
				want, wantErr := list.take(op%3 > 0)
				got, err := prop.Recv(ctx, []prop.Source[int]{m, m.Checkouts(), m.Checkouts()}[op%3])
				require.ErrorIs(t, err, wantErr)
				require.Equal(t, want, got)
			case op < 59:
				done := func() { inTx(t, func(tx *stm.Tx) { m.Done(tx, key) }) }
				if _, busy := list.busy[key]; busy {
					done()
					list.done(key)
				} else {
					require.Panics(t, done)
				}
			default:
				inTx(t, m.Close)
				list.closed = true
			}
			want, held := list.waiting[key]
			if !held {
				want, held = list.busy[key]
			}
			inTx(t, func(tx *stm.Tx) {
				got, ok := m.Find(tx, key)
				require.Equal(t, []any{want, held, len(list.waiting)}, []any{got, ok, m.Len(tx)})
			})
		}
	}
}

func TestWorkReturnsTheErrorAndEndsItsCheckoutAfterACancellation(t *testing.T) {
	ctx, m := impatient(t), cell.NewMailbox(1, proptest.Class, merge)
	fail := func(context.Context, int) error { return io.EOF }
	for range 2 {
		_, err := prop.Send(ctx, m, 1)
		require.NoError(t, err)
		require.Equal(t, io.EOF, m.Work(ctx, fail))
	}
	require.ErrorIs(t, m.Work(ctx, fail), context.Canceled)
}

func TestBlockedSendEndsWithRoomOrClose(t *testing.T) {
	for _, want := range []error{nil, prop.ErrClosed} {
		synctest.Test(t, func(t *testing.T) {
			m, sent := cell.NewMailbox(1, proptest.Class, merge), make(chan error, 2)
			for v := range 2 {
				go func() {
					_, err := m.Send(t.Context(), v)
					sent <- err
				}()
				synctest.Wait()
			}
			require.NoError(t, <-sent)
			require.Empty(t, sent)
			if want == nil {
				inTx(t, func(tx *stm.Tx) { _, _ = m.Take(tx) })
			} else {
				inTx(t, m.Close)
			}
			require.Equal(t, want, <-sent)
		})
	}
}
