package trust

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func itself(w uint64) uint64 { return w }

func TestHeavyMin(t *testing.T) {
	for want, weights := range map[uint64][]uint64{
		1:                  nil,
		7:                  {7, 7, 7, 7},
		250:                {1, 250, 250, 1, 250, 250},
		10:                 {20, 10},
		21:                 {21, 10},
		math.MaxUint64 / 2: {1, math.MaxUint64 / 2, math.MaxUint64 / 2},
	} {
		require.Equal(t, want, HeavyMin(weights, itself), "%v", weights)
	}
}

func TestAValidatorIsLightIfThoseThatOutweighItAreAQuorum(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		weights := make([]uint64, 1+r.IntN(8))
		for i := range weights {
			weights[i] = 1 + r.Uint64N(6)
		}
		for _, own := range weights {
			var above, total uint64
			for _, w := range weights {
				total += w
				if w > own {
					above += w
				}
			}
			require.Equal(t, 3*above > 2*total, own < HeavyMin(weights, itself), "%d of %v", own, weights)
		}
	}
}
