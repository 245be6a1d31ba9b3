package long_test

import (
	"flag"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
)

func TestCollectLessLeavesMeasurementsAlone(t *testing.T) {
	percent := func(gogc, name, value string) int {
		f := flag.Lookup(name)
		defer func(before string) { require.NoError(t, f.Value.Set(before)) }(f.Value.String())
		require.NoError(t, f.Value.Set(value))
		t.Setenv("GOGC", gogc)
		before := debug.SetGCPercent(100)
		long.CollectLess()
		return debug.SetGCPercent(before)
	}
	require.Equal(t, 100, percent("", "long", "true"))
	require.Equal(t, 100, percent("", "test.bench", "."))
	require.Equal(t, 100, percent("100", "test.bench", ""))
	if !long.On() {
		require.Equal(t, 400, percent("", "test.bench", ""))
	}
}
