package peers

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhereEachStandingBegins(t *testing.T) {
	for points, want := range map[float64]string{
		-50.1: "banned", -50: "refused", -20.1: "refused", -20: "poor", -1.1: "poor", -1: "neutral", 1: "neutral", 1.1: "good",
	} {
		require.Equal(t, want, standing(points), points)
	}
}
