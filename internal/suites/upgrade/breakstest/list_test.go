package breakstest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestLinesAreFoundByWhatBreaks(t *testing.T) {
	list, err := parse("# a comment\n\ncopy pow | delete it | ls | xargs rm\nproject | words | true\n")
	require.NoError(t, err)
	require.Equal(t, List{{What: "copy pow", Words: "delete it", Repair: "ls | xargs rm"}}, list.Of("copy pow"))
	require.Empty(t, list.Of("copy"))
}

func TestExactlyTheListedNamesMustBeGone(t *testing.T) {
	list, err := parse("names synod | use --tip | --(fee|price)$")
	require.NoError(t, err)
	before := []string{"tx", "tx --fee", "tx --price"}
	require.NoError(t, list.CompareNames("synod", before, []string{"tx", "tx --tip"}))
	require.ErrorContains(t, list.CompareNames("synod", before, nil), `"tx" is gone`)
	require.ErrorContains(t, list.CompareNames("kv", before, []string{"tx"}), `"tx --fee" is gone`)
	require.ErrorContains(t, list.CompareNames("synod", before, []string{"tx", "tx --price"}), `"tx --price" is still there`)
	require.ErrorContains(t, list.CompareNames("synod", []string{"tx"}, []string{"tx"}), "matches no name")
}

func TestMalformedLinesAreRefused(t *testing.T) {
	for _, line := range []string{"project | no repair", "project |  | true", "names kv | words | (", "names metric | words | x"} {
		_, err := parse(line)
		require.ErrorContains(t, err, line)
	}
}
