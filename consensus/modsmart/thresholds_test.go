package modsmart

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/pbfttest"
)

func TestEachQuorumIsOverTwoThirdsOfTheWeight(t *testing.T) {
	require.NoError(t, pbfttest.Thresholds(t, family(byzantineMode()), phasesOf, names("modsmart")).NeedTwoThirds())
}
