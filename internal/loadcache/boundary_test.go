package loadcache

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestCapacityAndTTLMustBePositive(t *testing.T) {
	require.NotPanics(t, func() { New[int](Config[int]{Capacity: 1, TTL: 1}) })
	require.Panics(t, func() { New[int](Config[int]{Capacity: 0, TTL: 1}) })
	require.Panics(t, func() { New[int](Config[int]{Capacity: 1, TTL: 0}) })
}

func TestLimitsOfLoadsMustNotBeNegative(t *testing.T) {
	require.Panics(t, func() { New[int](Config[int]{Capacity: 1, TTL: 1, LoadTimeout: -1}) })
	require.PanicsWithValue(t, "cache: LoadTimeout is 0s and LoadsMax is -1, minimum is 0", func() {
		New[int](Config[int]{Capacity: 1, TTL: 1, LoadsMax: -1})
	})
}

func TestWeightDecidesHowManyValuesAreStored(t *testing.T) {
	const capacity = 4
	for weight, want := range map[int]int{-1: capacity, 0: capacity, 1: capacity, 2: 2, 3: 1, capacity: 1, capacity + 1: 0} {
		c := New[int](Config[int]{Capacity: capacity, TTL: time.Hour, Weigh: func(v int) int { return v }})
		for key := range 2 * capacity {
			_, err := c.Get(t.Context(), key, func(context.Context) (int, error) { return weight, nil })
			require.NoError(t, err)
		}
		stored, err := stm.Query(t.Context(), c.Len)
		require.NoError(t, err)
		require.Equal(t, want, stored, "weight %d", weight)
	}
}
