package stm_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// A body's value is returned with its own error, but not with the error that ends its wait.
func TestResultsAreTheSameInEveryMode(t *testing.T) {
	check := func(ctx context.Context) error {
		ctx, cancel := env.WithCancel(ctx)
		cancel()
		errBody := errors.New("the body failed")
		n, err := stm.Atomically(ctx, func(*stm.Tx) (int, error) { return 7, errBody })
		require.ErrorIs(t, err, errBody)
		require.Equal(t, 7, n)

		for _, retry := range []error{stm.ErrRetry, fmt.Errorf("wrapped: %w", stm.ErrRetry)} {
			n, err = stm.Atomically(ctx, func(*stm.Tx) (int, error) { return 7, retry })
			require.ErrorIs(t, err, context.Canceled)
			require.Zero(t, n)
		}
		return nil
	}
	require.NoError(t, check(t.Context()))
	require.NoError(t, sim.Run(1, check).Err)
	defer stm.Debug()()
	require.NoError(t, check(t.Context()))
	require.NoError(t, sim.Run(1, check).Err)
}
