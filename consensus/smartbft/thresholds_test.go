package smartbft

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/pbft"
	"github.com/synodkit/synod/consensus/internal/pbfttest"
)

func TestEachQuorumIsOverTwoThirdsOfTheWeight(t *testing.T) {
	messages := pbft.Names{Proposals: "pre-prepare", Prepares: "prepare", Commits: "commit", Complaints: "view change", Reports: "view data"}
	require.NoError(t, pbfttest.Thresholds(t, family(), phasesOf, messages).NeedTwoThirds())
}
