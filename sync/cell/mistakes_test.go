package cell_test

import (
	"io"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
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

func TestReaderOfABrokenPromiseGivesTheReasonEveryTime(t *testing.T) {
	reader := cell.NewBroken[int](io.ErrClosedPipe).Reader()
	for range 2 {
		var err error
		inTx(t, func(tx *stm.Tx) { // commits: returning the error would undo what Take wrote
			_, err = reader.Take(tx)
		})
		require.ErrorIs(t, err, io.ErrClosedPipe)
	}
}
