package toggle

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestSwitchesChangeOnlyTheDisabledCheck(t *testing.T) {
	defer func(off string) { process.off = off }(process.off)
	process.off = "off"
	for i := range 27 {
		a, b, c := i%3, i/3%3, i/9
		order := func(check string) []bool {
			return []bool{Less(check, a, b), AtMost(check, a, b), Greater(check, a, b), AtLeast(check, a, b)}
		}
		require.Equal(t, []bool{a < b, a <= b, a > b, a >= b}, order("on"))
		require.Equal(t, []bool{a <= b, a < b, a >= b, a > b}, order("off"))
		require.Equal(t, min(a, b, c), Min([]string{"on", "", "on"}, a, b, c))
		require.Equal(t, max(a, b, c), Max([]string{"on", "", "on"}, a, b, c))
		require.Equal(t, min(a, c), Min([]string{"on", "off", ""}, a, b, c))
		require.Equal(t, b, Max([]string{"off", "on"}, a, b))
		require.Equal(t, []bool{a < b, a >= b}, []bool{Invert("on", a < b), Invert("off", a < b)})
		require.Equal(t, []bool{a < b, true}, []bool{Unless("on", a < b), Unless("off", a < b)})
	}
}

func TestOnlyChecksThatDecideAreLogged(t *testing.T) {
	defer func(log string) { process.log = log }(process.log)
	process.log = filepath.Join(t.TempDir(), "log")
	clear(process.acted)
	Less("apart", 1, 2)
	Less("equal", 2, 2)
	Min([]string{"tied", "tied too"}, 1, 1)
	Min([]string{"greater", "less"}, 2, 1)
	logged, err := os.ReadFile(process.log)
	require.NoError(t, err)
	require.Equal(t, "equal\nless\n", string(logged))
}
