package cell_test

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/prop"
)

func TestFirstOutcomeOfAPromiseStands(t *testing.T) {
	ctx := impatient(t)
	fulfil := func(v int, err error) func(*cell.Promise[int]) {
		return func(p *cell.Promise[int]) {
			require.Equal(t, err, p.Fulfil(ctx, func(context.Context) (int, error) { return v, err }))
		}
	}
	ways := []struct {
		end   func(*cell.Promise[int])
		value int
		err   error
	}{
		{func(p *cell.Promise[int]) { _, _ = prop.Send(ctx, p, 1) }, 1, nil},
		{func(p *cell.Promise[int]) { inTx(t, p.Close) }, 0, cell.ErrAbandoned},
		{func(p *cell.Promise[int]) { inTx(t, func(tx *stm.Tx) { p.Fail(tx, nil) }) }, 0, cell.ErrAbandoned},
		{func(p *cell.Promise[int]) { inTx(t, func(tx *stm.Tx) { p.Fail(tx, io.EOF) }) }, 0, io.EOF},
		{fulfil(2, nil), 2, nil},
		{fulfil(3, io.ErrClosedPipe), 0, io.ErrClosedPipe},
	}
	for _, first := range ways {
		for _, second := range ways {
			p := cell.NewPromise[int]()
			first.end(p)
			second.end(p)
			reader := p.Reader()
			for _, read := range []func(*stm.Tx) (int, error){p.Await, reader.Take, p.Await} {
				v, err := stm.Atomically(ctx, read)
				require.Equal(t, first.err, err)
				require.Equal(t, first.value, v)
			}
		}
	}
	_, err := stm.Atomically(ctx, cell.NewBroken[int](nil).Await)
	require.Equal(t, cell.ErrAbandoned, err)
}

func TestWatchCountsEqualValuesAsNew(t *testing.T) {
	ctx, w := impatient(t), cell.NewWatch(7)
	reader := w.Reader()
	for version := uint64(1); version <= 3; version++ {
		skipper := w.Reader() // behind by all versions
		inTx(t, func(tx *stm.Tx) {
			v, got := w.Newest(tx)
			require.Equal(t, []any{7, version}, []any{v, got})
			require.Equal(t, []int{7}, prop.Rest(tx, reader, 2))
			skipper.Skip(tx)
			require.Empty(t, prop.Rest(tx, skipper, 2))
		})
		_, err := prop.Send(ctx, w, 7)
		require.NoError(t, err)
	}
	inTx(t, func(tx *stm.Tx) {
		w.Close(tx)
		v, version := w.Newest(tx)
		require.Equal(t, []any{7, uint64(4)}, []any{v, version})
		require.Equal(t, []int{7}, prop.Rest(tx, w.Reader(), 2), "a late reader gets the last value")
	})
}

func TestSwapWaitsForAValueAndFillsNoEmptyMVar(t *testing.T) {
	m := cell.NewMVar[int]()
	_, err := stm.Atomically(impatient(t), func(tx *stm.Tx) (int, error) { return m.Swap(tx, 1) })
	require.ErrorIs(t, err, context.Canceled)
	inTx(t, func(tx *stm.Tx) {
		m.Close(tx)
		for range 2 {
			_, err := m.Swap(tx, 1)
			require.Equal(t, prop.ErrClosed, err)
		}
	})
}

func TestProps(t *testing.T) {
	promise, watch := cell.NewPromise[int](), cell.NewWatch(0)
	require.Equal(t, prop.Props{Order: prop.FIFO, Capacity: 1, Full: prop.Waits}, cell.NewMVar[int]().Props())
	require.Equal(t, prop.Props{Order: prop.FIFO, Capacity: 1, Full: prop.Rejects, Broadcast: true, Once: true}, promise.Reader().Props())
	require.Equal(t, prop.Props{Order: prop.Latest, Capacity: 1, Full: prop.Supersedes, Broadcast: true}, watch.Reader().Props())
}
