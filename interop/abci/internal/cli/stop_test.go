package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

func TestASignalHidesNoFailure(t *testing.T) {
	signal, failure := errors.New("terminated"), errors.New("the disk has failed")
	gone := &libp2p.GoneError{Err: io.EOF}
	// stop returns the result of a scope in which a task is refused after the signal, and a resource then fails to close.
	stop := func(closing error) error {
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			_, err := registry.Acquire(s, "store",
				func(context.Context) (int, error) { return 0, nil },
				func(context.Context, int) error { return closing })
			cancel(signal)
			s.Go("late", func(context.Context) error { return nil })
			return err
		})
	}
	for _, err := range []error{
		signal, context.Canceled, gone, stop(nil), stop(gone),
		fmt.Errorf("%w: %w", host.ErrLocal, context.Canceled),
	} {
		require.True(t, onlyStopped(err, signal), "%v", err)
	}
	for _, err := range []error{
		failure, stop(failure), errors.Join(failure, p2p.ErrGone),
		fmt.Errorf("node: %w", stop(failure)),
		fmt.Errorf("%w: %w", host.ErrLocal, stop(failure)),
		&registry.PanicError{Value: context.Canceled},
	} {
		require.False(t, onlyStopped(err, signal), "%v", err)
	}
}
