package recent

import (
	"encoding/binary"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func id(n int) chain.Hash { return chain.HashOf(binary.BigEndian.AppendUint64(nil, uint64(n))) }

func TestASetForgetsOnlyItsOldestBeyondTheHighestLimit(t *testing.T) {
	var s IDs
	for n := range Min {
		s = s.With(id(n), 1)
	}
	full := s.With(id(7), 1)
	require.True(t, full.Has(id(0)), "a repeated ID takes no room")

	next := full.With(id(Min), 1)
	require.Equal(t, []bool{false, true, true}, []bool{next.Has(id(0)), next.Has(id(1)), next.Has(id(Min))})
	require.False(t, full.Has(id(Min)))

	raised := full.With(id(Min), Min+2).With(id(Min+1), 1)
	require.True(t, raised.Has(id(0)))
	require.False(t, raised.With(id(Min+2), 1).Has(id(0)))
}

// A node may have 16 topics, and each has a set.
func TestAFullSetTakesAboutFourMiB(t *testing.T) {
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	var s IDs
	before := heap()
	for n := range 2 * Min {
		s = s.With(id(n), 0)
	}
	require.Less(t, heap()-before, int64(70*Min))
	require.True(t, s.Has(id(Min)))
}
