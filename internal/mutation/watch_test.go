package mutation

import (
	"reflect"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

func TestSamplingBoundsTheWorkAndStillLooks(t *testing.T) {
	large := make([]*int, 100_000)
	for i := range large {
		large[i] = new(i)
	}
	const reads = 20_000
	w := NewSampling()
	source := unsafe.Pointer(&large)
	regions := 0
	lastFound := 0
	for i := range reads {
		w.Reset()
		Add(w, source, reflect.ValueOf(large))
		regions += len(w.regions)
		*large[100]++
		if w.Written() != nil {
			lastFound = i
		}
	}
	require.Less(t, regions, firstCredit+reads*(shallowBudget+1))
	require.Greater(t, lastFound, reads-2*deepBudget)

	w.Reset()
	Add(w, source, reflect.ValueOf(large[:50_000]))
	large[50_000] = nil
	require.NotEmpty(t, w.Appended(), "even a shallow look finds an append")
}

func TestOwnerMayFillSpareCapacity(t *testing.T) {
	log := make([]int, 1, 4)
	w := New(false)
	Add(w, unsafe.Pointer(&log), reflect.ValueOf(log))
	longer := append(log, 1)
	require.Zero(t, w.Appended(log))
	require.NotEmpty(t, w.Appended(longer))
	Add(w, unsafe.Pointer(&longer), reflect.ValueOf(longer))
	require.Zero(t, w.Appended(longer), "the body got the longer slice from another Var")
}
