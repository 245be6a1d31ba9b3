package gate_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
	"github.com/synodkit/synod/sync/prop"
)

func TestProps(t *testing.T) {
	for capacity, props := range map[int]prop.Props{
		1: gate.NewRWLock().Props(), 2: gate.NewSemaphore(2).Props(), 3: gate.NewLimiter(time.Second, 3).Props(),
	} {
		require.Equal(t, prop.Props{Order: prop.FIFO, Capacity: capacity, Full: prop.Waits, Fair: true}, props)
	}
}

// Under a context that has ended, a gate admits a caller if it can at once, and fails otherwise.
func TestWithHoldsItsGateOnlyWhileItsFunctionRuns(t *testing.T) {
	type with = func(context.Context, func(context.Context) error) error
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s, rw := gate.NewSemaphore(3), gate.NewRWLock()
	permits := func(n int) with {
		return func(ctx context.Context, f func(context.Context) error) error { return s.With(ctx, n, f) }
	}
	readLock := func(ctx context.Context, f func(context.Context) error) error {
		if err := rw.RLock(ctx); err != nil {
			return err
		}
		defer func() { require.NoError(t, do(ctx, rw.RUnlock)) }()
		return f(ctx)
	}
	for i, c := range []struct {
		outer, inner with
		want         error
	}{
		{permits(2), permits(1), io.EOF},
		{permits(2), permits(2), context.Canceled},
		{permits(3), permits(0), io.EOF},
		{permits(0), permits(4), gate.ErrNever},
		{rw.WithRead, rw.WithRead, io.EOF},
		{rw.WithRead, readLock, io.EOF},
		{readLock, rw.With, context.Canceled},
		{rw.With, rw.WithRead, context.Canceled},
		{rw.With, rw.With, context.Canceled},
	} {
		entered := false
		err := c.outer(ctx, func(ctx context.Context) error {
			entered = true
			return c.inner(ctx, func(context.Context) error { return io.EOF })
		})
		require.True(t, entered, "case %d", i)
		require.ErrorIs(t, err, c.want, "case %d", i)
	}
	require.NoError(t, do(ctx, func(tx *stm.Tx) {
		require.Equal(t, 3, s.Free(tx))
		require.True(t, rw.TryRLock(tx))
		require.True(t, rw.TryRLock(tx))
		rw.RUnlock(tx)
		rw.RUnlock(tx)
		require.True(t, rw.TryLock(tx))
		require.False(t, rw.TryRLock(tx))
	}))
}

func TestMisuseInATransactionPanics(t *testing.T) {
	s, l, raw := gate.NewSemaphore(2), gate.NewLimiter(time.Second, 2), gate.NewRAWLock()
	require.NoError(t, s.Acquire(t.Context(), 1))
	require.NoError(t, raw.Acquire(t.Context(), gate.Read))
	for name, misuse := range map[string]func(*stm.Tx){
		"negative TryAcquire": func(tx *stm.Tx) { s.TryAcquire(tx, -1) },
		"negative Release":    func(tx *stm.Tx) { s.Release(tx, -1) },
		"one permit too many": func(tx *stm.Tx) { s.Release(tx, 2) },
		"negative Allow":      func(tx *stm.Tx) { l.Allow(tx, -1) },
		"negative Return":     func(tx *stm.Tx) { l.Return(tx, -1) },
		"a size of zero":      func(tx *stm.Tx) { s.Resize(tx, 0) },
		"a burst of zero":     func(tx *stm.Tx) { l.SetRate(tx, time.Second, 0) },
		"negative Due":        func(tx *stm.Tx) { _, _ = l.Due(tx, -1) },
		"no appender":         func(tx *stm.Tx) { raw.Release(tx, gate.Append) },
		"no such mode":        func(tx *stm.Tx) { raw.TryAcquire(tx, gate.Write+1) },
	} {
		require.Panics(t, func() { _ = do(t.Context(), misuse) }, name)
	}
}

func TestDeadlockNamesTheLineOfALabelledGate(t *testing.T) {
	s := gate.NewSemaphore(1).Label("bytes")
	for want, enter := range map[string]func(context.Context) error{
		"bytes.line":  func(ctx context.Context) error { return s.Acquire(ctx, 1) },
		"ledger.line": gate.NewRWLock().Label("ledger").Lock,
	} {
		_, err := simulate(1, func(ctx context.Context) error {
			return registry.Run(ctx, func(_ context.Context, scope *registry.Scope) error {
				for range 3 {
					scope.Go("caller", enter)
				}
				return nil
			})
		})
		require.ErrorContains(t, err, want)
	}
}
