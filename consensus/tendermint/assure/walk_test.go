package assure

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/internal/long"
)

func TestWalks(t *testing.T) {
	for _, n := range known().Deep {
		r := explore.Walk(n.World, 1, long.N(5000, 400_000))
		require.NoError(t, r.Err, n.Name)
		require.Positive(t, r.Goals, n.Name)
	}
}

// The searched models are too small to need this conjunct.
func TestWalksKillADeepMutant(t *testing.T) {
	long.SkipUnlessWide(t)
	w := known().Deep[0].World
	w.Lemmas = nil
	require.ErrorContains(t, explore.WalkWithout(w, 0, 200_000, "L28 old proposal", "2f+1 PREVOTE(h,vr,v)").Err, "agreement")
}
