package breakstest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestLinesAreSortedByWhatBreaks(t *testing.T) {
	list, err := parse("# a comment\n\ncopy pow | delete it | ls | xargs rm\nnames | use --tip | ^synod: .* --(fee|price)$\n")
	require.NoError(t, err)
	require.Equal(t, List{{What: "copy pow", Words: "delete it", Repair: "ls | xargs rm"}}, list.Of("copy pow"))
	require.Empty(t, list.Of("copy"))
	require.True(t, list.Removes("synod: tx send --fee"))
	require.False(t, list.Removes("kv: serve --fee"))
	require.False(t, list.Removes("ls "), "a command is no pattern")
}

func TestMalformedLinesAreRefused(t *testing.T) {
	for _, line := range []string{"project | no repair", "project |  | true", "names | words | ("} {
		_, err := parse(line)
		require.ErrorContains(t, err, line)
	}
}
