package abci

import (
	"testing"

	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
)

func TestBackdatedPrecommitIsDatedByItsHeader(t *testing.T) {
	t.Parallel()
	n, lost := restoreAfterLoss(t, newCluster(t, tendermint.Protocol(), 1))
	report := func(b *types.LightBlock) error {
		return n.provider().ReportEvidence(t.Context(), &types.LightClientAttackEvidence{ConflictingBlock: b})
	}
	forged := n.lightBlock(lost.Height + 1)
	forged.AppHash = make([]byte, 10_000)
	rival := rivalVote(forged, 0, func(v *types.Vote) {
		v.BlockID.Hash = forged.Hash()
		v.Timestamp = lost.Time
	}).VoteB
	forged.Commit = &types.Commit{Height: forged.Height, BlockID: rival.BlockID, Signatures: []types.CommitSig{rival.CommitSig()}}

	lost.Time = forged.Time
	require.ErrorContains(t, report(lost), "older than era 1", "a false header frames nobody")
	require.NoError(t, report(forged))
	n.reach(n.height() + 3)
	require.Len(t, n.view.Load(t.Context()).Extra.Convictions, 1)
}
