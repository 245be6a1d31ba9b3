package combinations

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
)

func TestRandomSetsOfPartsCompose(t *testing.T) {
	for _, shared := range []sharing{{store: true}, {network: true}, {store: true, network: true}} {
		for seed := range long.Seeds(2, 300) {
			t.Run(fmt.Sprintf("%v/seed %d", shared, seed), func(t *testing.T) {
				random, candidates := rand.New(rand.NewPCG(seed, 0)), shared.concerned()
				parts := make([]part, 3+random.IntN(4))
				for i := range parts {
					parts[i] = candidates[random.IntN(len(candidates))]
				}
				require.NoError(t, simulate(seed, shared, parts), "%v", parts)
			})
		}
	}
}

// By default each part meets only its twin. The long form tries every ordered pair.
func TestPairsOfPartsCompose(t *testing.T) {
	for _, shared := range []sharing{{store: true}, {network: true}} {
		for i, first := range shared.concerned() {
			for k, second := range shared.concerned() {
				if i == k || long.On() {
					t.Run(fmt.Sprintf("%v/%v, %v", shared, first, second), func(t *testing.T) {
						require.NoError(t, simulate(uint64(i+k), shared, []part{first, second}))
					})
				}
			}
		}
	}
}
