package cell_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/prop"
)

func TestMailboxRefusesAKeyThatCannotBeFound(t *testing.T) {
	m := cell.NewMailbox(1, func(x float64) float64 { return x }, math.Max)
	for _, key := range []float64{math.NaN(), 1, math.NaN()} { // when empty, and when full
		_, err := prop.Send(t.Context(), m, key)
		require.Equal(t, math.IsNaN(key), err != nil)
	}
}

func TestPromiseThatFailedWithErrClosedIsNoEmptyStream(t *testing.T) {
	var last error
	for _, err := range prop.All(t.Context(), cell.NewBroken[int](prop.ErrClosed).Reader()) {
		last = err
	}
	require.ErrorIs(t, last, cell.ErrAbandoned)
}
