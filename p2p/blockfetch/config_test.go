package blockfetch

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNoRangeIsLongerThanServersServe(t *testing.T) {
	for given, want := range map[int]int{0: 256, 255: 255, 257: 256} {
		cfg := Config{RangeMax: given}
		require.ErrorContains(t, cfg.complete(), "Selection")
		require.Equal(t, want, cfg.RangeMax)
	}
}
