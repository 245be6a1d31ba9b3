package cell_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cell"
)

func TestPromiseWaitGivesTheOutcomeOrTheEndOfItsContext(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	kept, broken, failure := cell.NewPromise[int](), cell.NewPromise[int](), errors.New("no disk")
	_, err := kept.Wait(ended)
	require.ErrorIs(t, err, context.Canceled)

	go stm.Commit(t.Context(), func(tx *stm.Tx) {
		_, _ = kept.Put(tx, 7) // it is still open
		broken.Fail(tx, failure)
	})
	n, err := kept.Wait(t.Context())
	require.NoError(t, err)
	require.Equal(t, 7, n)
	_, err = broken.Wait(ended)
	require.ErrorIs(t, err, failure)
}
