package topic

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestAnOutboxHoldsMoreThanKeepOnlyForAPeerThatLacksIt(t *testing.T) {
	for bytes, limit := range map[int]int{1: backlogMax, 1 << 20: heldBytesMax >> 20} {
		o, raw := newOutbox(t.Context(), 4), make([]byte, bytes)
		heldAfter := func(count int) int {
			return stm.Peek(t.Context(), func(tx *stm.Tx) int {
				for range count {
					o.add(tx, raw, relayed)
				}
				return o.log.Get(tx).entries.Len()
			})
		}
		require.Equal(t, 4, heldAfter(10))

		f := &feed{outbox: o, next: o.first + 10}
		o.cursors.Store(t.Context(), []cursor{{feed: f, next: f.next}})
		require.Equal(t, limit, heldAfter(limit+100))

		f.close(t.Context())
		require.Equal(t, 4, heldAfter(0))
		require.EqualValues(t, limit+100-4, o.missed.Load(t.Context()))
	}
}
