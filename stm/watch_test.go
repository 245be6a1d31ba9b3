package stm

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWatchSeesAChangeBesideANaN(t *testing.T) {
	type status struct {
		state string
		mean  float64
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		v := NewVar(status{"starting", math.NaN()})
		time.AfterFunc(time.Second, func() { v.Store(ctx, status{"starting", math.NaN()}) })
		time.AfterFunc(time.Minute, func() { v.Store(ctx, status{"failed", math.NaN()}) })
		var seen []string
		for x, err := range Watch(ctx, v.Get) {
			if err != nil || len(seen) > 2 {
				break
			}
			seen = append(seen, x.state)
		}
		require.Equal(t, []string{"starting", "failed"}, seen)
	})
}

// redacted prints alike whatever it holds.
type redacted string

func (redacted) GoString() string { return "redacted" }

func TestSameTakesOnlyNaNsForEqual(t *testing.T) {
	type beside struct {
		Mean  float64
		Other any
	}
	nan := math.NaN()
	others := []any{
		nil, 1, int64(1), 1.0, nan, float32(nan), redacted("a"), redacted("b"), new(1), new(1),
		complex(nan, 1), complex(nan, 2), complex(1, nan), complex(2, nan), [2]float64{nan, 1}, [2]float64{nan, 2},
	}
	for i, a := range others {
		for j, b := range others {
			require.Equal(t, i == j, same(a, b), "%#v and %#v", a, b)
			require.Equal(t, i == j, same(beside{nan, a}, beside{nan, b}), "%#v and %#v beside a NaN", a, b)
		}
	}
	require.True(t, same(beside{nan, 0.0}, beside{-nan, math.Copysign(0, -1)}), "as for ==, the sign of zero is no change")
}

// failures is an error that == cannot compare.
type failures []string

func (failures) Error() string { return "failures" }

// Since == stops at the NaN, such a value can be watched.
func TestSameSkipsWhatCannotBeComparedAfterANaN(t *testing.T) {
	type reading struct {
		mean  float64
		err   error
		state string
	}
	failed := func(state string) reading { return reading{math.NaN(), failures{"no samples"}, state} }
	require.True(t, same(failed("retrying"), failed("retrying")))
	require.False(t, same(failed("retrying"), failed("stopped")))
}
