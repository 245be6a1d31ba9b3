package prop_test

import (
	"context"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

// failsAfter is a source of the numbers below n, and then of an error for ever.
type failsAfter struct {
	n    int
	err  error
	next *stm.Var[int]
}

func (s failsAfter) Props() prop.Props { return prop.Props{} }

func (s failsAfter) Take(tx *stm.Tx) (int, error) {
	v := s.next.Get(tx)
	if v == s.n {
		return 0, s.err
	}
	s.next.Set(tx, v+1)
	return v, nil
}

func TestAllEndsWithOnePairForAnErrorOfItsSource(t *testing.T) {
	for _, end := range []error{io.EOF, fmt.Errorf("abandoned: %w", prop.ErrClosed)} {
		var errs []error
		for _, err := range prop.All(t.Context(), failsAfter{2, end, stm.NewVar(0)}) {
			errs = append(errs, err)
			require.LessOrEqual(t, len(errs), 3)
		}
		require.Equal(t, []error{nil, nil, end}, errs)
	}
}

func TestAllTakesNothingAfterItsContextHasEnded(t *testing.T) {
	for _, taken := range []int{0, 1} {
		ctx, cancel := context.WithCancelCause(t.Context())
		if taken == 0 {
			cancel(io.EOF)
		}
		source := failsAfter{3, prop.ErrClosed, stm.NewVar(0)}
		var last error
		for _, last = range prop.All(ctx, source) {
			cancel(io.EOF)
		}
		cancel(nil)
		require.ErrorIs(t, last, io.EOF)
		require.ErrorIs(t, last, context.Canceled)
		require.Equal(t, taken, source.next.Load(ctx))
	}
}

func TestRestAndBatchLeaveAnErrorForTheNextCall(t *testing.T) {
	source := failsAfter{4, io.EOF, stm.NewVar(0)}
	for n, want := range [][]int{nil, {0}, {1, 2}} {
		got, err := stm.Query(t.Context(), func(tx *stm.Tx) []int { return prop.Rest(tx, source, n) })
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	batch, err := prop.Batch(t.Context(), source, 9)
	require.NoError(t, err)
	require.Equal(t, []int{3}, batch)
	batch, err = prop.Batch(t.Context(), source, 9)
	require.Equal(t, io.EOF, err)
	require.Empty(t, batch)
}

func TestCallsFailUnderAnEndedContextOnlyIfTheyMustWait(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	q := queue.FIFO(1, queue.Wait[int]())
	send := func() error {
		_, err := prop.Send(ctx, q, 1)
		return err
	}
	for _, take := range []func() error{
		func() error {
			_, err := prop.Recv(ctx, q)
			return err
		},
		func() error {
			_, err := prop.Batch(ctx, q, 2)
			return err
		},
	} {
		require.NoError(t, send())
		require.ErrorIs(t, send(), context.Canceled)
		require.NoError(t, take())
		require.ErrorIs(t, take(), context.Canceled)
	}
}

// ownSender tells by its error that Send was called, where the queue's Put would have been.
type ownSender struct{ *queue.Queue[int] }

func (s *ownSender) Self() prop.Sink[int] { return s }

func (s *ownSender) Send(_ context.Context, v int) (prop.Lost[int], error) {
	return prop.Lost[int]{Value: v}, io.EOF
}

func TestSendUsesASenderButNotOneThatIsEmbedded(t *testing.T) {
	sender := &ownSender{queue.FIFO(1, queue.DropOldest[int]())}
	lost, err := prop.Send(t.Context(), sender, 7)
	require.Equal(t, []any{7, io.EOF}, []any{lost.Value, err})
	for v, want := range []prop.Lost[int]{{}, {Value: 0, Any: true}} {
		lost, err = prop.Send(t.Context(), struct{ *ownSender }{sender}, v)
		require.NoError(t, err)
		require.Equal(t, want, lost)
	}
}

func TestErrorsAreDistinct(t *testing.T) {
	require.NotErrorIs(t, prop.ErrFull, prop.ErrClosed)
	require.NotErrorIs(t, prop.ErrClosed, prop.ErrFull)
}
