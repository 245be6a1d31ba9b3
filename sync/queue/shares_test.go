package queue

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Producers come and go without end, so the index must not grow with their number.
func TestFairShareForgetsAProducerThatHoldsNothing(t *testing.T) {
	e := &entry[int]{value: 1}
	index := FairShare(func(v int) int { return v }).index().with(e).without(e).(shares[int, int])
	require.Nil(t, index.lanes)
	require.Nil(t, index.heaviest)
}
