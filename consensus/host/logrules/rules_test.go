package logrules_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/logrules"
)

func TestListedAddsToOwnReasons(t *testing.T) {
	own := map[string]string{"elect/once": "mine", "host: read/leads": "mine too"}
	all := logrules.Listed(own)
	require.Subset(t, all, own)
	require.Contains(t, all, "host: read the tail")
	require.Len(t, own, 2)
}

func TestListedExcusesNoStaleRead(t *testing.T) {
	for key := range logrules.Listed(nil) {
		require.NotContains(t, key, "host: answer reads")
	}
}
