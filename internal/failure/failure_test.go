package failure_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/failure"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestJoinMasksOnlyTheCancellation(t *testing.T) {
	interrupted := &fs.PathError{Op: "read", Path: "journal", Err: context.Canceled}
	parts := []error{fs.ErrExist, nil, fmt.Errorf("%w: %w", interrupted, fs.ErrClosed)}
	err := failure.Join(parts...)
	require.NotErrorIs(t, err, context.Canceled)
	require.EqualError(t, err, errors.Join(parts...).Error())
	for _, target := range []error{fs.ErrExist, fs.ErrClosed, interrupted} {
		require.ErrorIs(t, err, target)
	}
	found, _ := errors.AsType[*fs.PathError](err)
	require.Same(t, interrupted, found)
}

func TestJoinWithoutAFailureMasksNothing(t *testing.T) {
	require.NoError(t, failure.Join(nil, nil))
	require.ErrorIs(t, failure.Join(nil, context.Canceled, fmt.Errorf("read: %w", context.Canceled)), context.Canceled)
}
