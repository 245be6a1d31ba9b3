package cell

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
)

// A worker that takes a job and then waits for a permit undoes its Take, and repeats it after every Put.
func TestUndoneTakeStaysCheap(t *testing.T) {
	errUndo := errors.New("no permit")
	allocations := func(keys, taken int) float64 {
		m := NewMailbox(keys, func(k int) int { return k }, func(k, _ int) int { return k })
		for k := range keys {
			_, err := prop.Send(t.Context(), m, k)
			require.NoError(t, err)
		}
		for k := range taken {
			got, err := prop.Recv(t.Context(), m)
			require.NoError(t, err)
			require.Equal(t, k, got)
		}
		return testing.AllocsPerRun(10, func() {
			_ = stm.Do(t.Context(), func(tx *stm.Tx) error {
				_, _ = m.Take(tx)
				return errUndo
			})
		})
	}
	for taken := range 3 {
		require.Less(t, allocations(10_000, taken), 100.0, "after %d Takes", taken)
	}
}

func TestDrainedMailboxKeepsNoKeys(t *testing.T) {
	ctx, m := t.Context(), wordBox()
	for _, word := range []string{"a", "b"} {
		_, err := prop.Send(ctx, m, word)
		require.NoError(t, err)
		require.NoError(t, m.Work(ctx, func(context.Context, string) error { return nil }))
	}
	state := m.state.Load(ctx)
	require.Nil(t, state.waiting)
	require.Nil(t, state.busy)
	require.Nil(t, state.order.keys)
}

func TestFifoKeepsItsOrderAtEveryLength(t *testing.T) {
	var q fifo[int]
	for want, pushed := 0, 0; want < 200; want++ {
		for ; pushed < min(2*want+2, 200); pushed++ {
			q = q.push(pushed)
		}
		got, rest, ok := q.pop()
		require.True(t, ok)
		require.Equal(t, want, got)
		q = rest
	}
	require.Zero(t, q)
}
