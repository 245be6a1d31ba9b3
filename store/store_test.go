package store

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestTicket(t *testing.T) {
	ctx, bad := context.Background(), errors.New("bad")
	tk := NewTicket()
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	require.ErrorIs(t, tk.Wait(cancelled), context.Canceled)
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		_, done := tk.Done(tx)
		require.False(t, done)
		tk.Complete(tx, bad)
		tk.Complete(tx, nil) // only the first counts
		err, done := tk.Done(tx)
		require.True(t, done)
		require.Equal(t, bad, err)
		return nil
	}))
	require.Equal(t, bad, tk.Wait(ctx))
	require.NoError(t, DoneTicket(nil).Wait(ctx))
}

func TestBatch(t *testing.T) {
	b := new(Batch)
	b.Put([]byte("k"), nil)
	b.Delete([]byte("l"))
	require.Equal(t, 2, b.Len())
	require.Equal(t, 2+2*opBytes, b.SizeBytes())
	require.NoError(t, b.Freeze())
	require.PanicsWithValue(t, "store: change of a batch that was applied", func() { b.Put([]byte("k"), nil) })
	require.Equal(t, 2, b.Len())

	value := []byte("v")
	copied, shared := new(Batch), new(Batch)
	copied.Put(value, value)
	shared.PutShared(value, value)
	value[0] = 'w'
	require.Equal(t, []Op{{Key: []byte("v"), Value: []byte("v")}}, copied.ops)
	require.Equal(t, []Op{{Key: []byte("v"), Value: value}}, shared.ops)

	full := new(Batch)
	full.Put([]byte("k"), make([]byte, BatchBytesMax-opBytes-1))
	require.NoError(t, full.Err())
	full.Delete([]byte("l"))
	require.ErrorIs(t, full.Err(), ErrLimit)
	require.Equal(t, 1, full.Len(), "what does not fit is not kept")
	require.Equal(t, []string{"queued", "visible", "written", "durable", "unknown durability"},
		[]string{Queued.String(), Visible.String(), Written.String(), Durable.String(), Durability(9).String()})
}

func TestReopenedMemoryIsIndependent(t *testing.T) {
	put := func(m *Memory, value string) {
		b := new(Batch)
		b.Put([]byte("key"), []byte(value))
		_, err := m.Apply(t.Context(), b, Durable)
		require.NoError(t, err)
	}
	first := NewMemory()
	put(first, "shared")
	second, third := first.Reopen(), first.Reopen()
	put(first, "first")
	put(second, "second")
	for want, m := range map[string]*Memory{"first": first, "second": second, "shared": third} {
		got, err := m.Get([]byte("key"))
		require.NoError(t, err)
		require.Equal(t, want, string(got))
	}
}

func TestScanOfMemoryEndsWhenItIsClosed(t *testing.T) {
	m, b := NewMemory(), new(Batch)
	b.Put([]byte("a"), nil)
	b.Put([]byte("b"), nil)
	_, err := m.Apply(t.Context(), b, Durable)
	require.NoError(t, err)
	scanAndClose := func(from string) (errs []error) {
		for _, err := range m.Scan([]byte(from), nil) {
			errs = append(errs, err)
			require.NoError(t, m.Close())
		}
		return errs
	}
	require.Equal(t, []error{nil, ErrClosed}, scanAndClose("a"))
	require.Equal(t, []error{ErrClosed}, scanAndClose("z"), "also if the range is empty")
}
