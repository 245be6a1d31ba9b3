package assure

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/internal/long"
)

// Short: the first worlds, in which many conjuncts are killed. Long: everything.
func TestMutants(t *testing.T) {
	if long.On() {
		require.NoError(t, known().Run(context.Background(), t.Output(), ""))
		return
	}
	a := known()
	require.NoError(t, a.Forget(context.Background(), t.Output()))
	score, err := explore.Mutate(a.Worlds[0].World, a.Worlds[1].World)
	require.NoError(t, err)
	require.Zero(t, score.Count(explore.Panics))
	require.GreaterOrEqual(t, score.Count(explore.Killed), 9)
}

func TestDrop(t *testing.T) {
	for _, name := range []string{"§3.4 lead/votes of a majority", "§3.5 accept/the entry at prev is the same", "§3.3 newer term/term > currentTerm"} {
		err := known().Run(context.Background(), io.Discard, name)
		require.ErrorIs(t, err, explore.ErrNotAssured)
		require.ErrorContains(t, err, name)
	}
	require.ErrorContains(t, known().Run(context.Background(), io.Discard, "no rule/at all"), "no conjunct")
}
