package rule

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSortStableAgreesWithTheLibrary(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	byTens := func(a, b int) int { return a/10 - b/10 }
	for n := range 3 * shortSort {
		got := random.Perm(n)
		want := slices.Clone(got)
		sortStable(got, byTens)
		slices.SortStableFunc(want, byTens)
		require.Equal(t, want, got)
	}
}
