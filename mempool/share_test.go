package mempool

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// Two values at the limit already overflow an int of 32 bits, and a ledger may give any cost.
func TestPortableShares(t *testing.T) {
	limit := share{limitMax, limitMax, limitMax}
	require.False(t, limit.plus(limit).within(limit))
	costly := &item[int]{traits: Traits{Cost: math.MaxInt}}
	require.False(t, share{cost: 1}.plus(costly.size()).within(limit))
	require.True(t, limit.within(limit.times(laneShare)))
}
