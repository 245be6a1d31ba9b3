package abci

import (
	"context"
	"testing"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/store"
)

// claiming reports a fixed last block.
type claiming struct {
	journal
	last int64
}

func (c *claiming) Info(context.Context, *comet.InfoRequest) (*comet.InfoResponse, error) {
	return &comet.InfoResponse{LastBlockHeight: c.last, LastBlockAppHash: []byte{0xBA, 0xD0}}, nil
}

func TestApplicationOfAnotherHistoryIsRefused(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, tendermint.Protocol(), 1)
	stored := store.NewMemory()
	a := c.attached(0, &journal{}, stored).caughtUp(t)
	require.NoError(t, a.applyNext(ctx))
	require.NoError(t, a.applyNext(ctx))
	handshake := func(last int64, st store.Store) error {
		return errorOf(c.attached(0, &claiming{last: last}, st).executor.handshake(ctx))
	}
	require.ErrorContains(t, handshake(-1, stored), "it reports block -1, but the node has 2")
	require.ErrorContains(t, handshake(1, stored), "after block 1 is BAD0, the chain's is")
	require.ErrorContains(t, handshake(2, stored), "roll the application back")
	require.ErrorContains(t, handshake(3, stored), "it reports block 3, but the node has 2")
	c.editGenesis(`"initial_height":"1"`, `"initial_height":"8"`)
	require.ErrorContains(t, handshake(7, store.NewMemory()), "it reports block 7, but the node has 7")
}

func TestUnfinishedRestoreIsRefused(t *testing.T) {
	n := unstarted(t)
	require.NoError(t, store.BeginRestore(t.Context(), n.config.Store))
	_, _, err := n.identity.loadTip()
	require.ErrorIs(t, err, store.ErrRestoreIncomplete)
}

func TestReplayMustRepeatEveryResult(t *testing.T) {
	want := blocks.State{Height: 3}
	require.NoError(t, blocks.CheckReplayed(want, want))
	for _, other := range []blocks.State{{AppHash: []byte{1}}, {Results: []byte{1}}, {Params: []byte{1}}, {Next: blocks.Validators{{Power: 1}}}} {
		require.ErrorIs(t, blocks.CheckReplayed(want.WithResults(other), want), host.ErrDiverged, "%+v", other)
	}
}

func TestDecisionAfterAGapIsRefused(t *testing.T) {
	a := newCluster(t, tendermint.Protocol(), 1).attached(0, &journal{}, store.NewMemory()).caughtUp(t)
	require.ErrorContains(t, errorOf(a.Apply(t.Context(), consensus.Decided{Height: 2})), "got decision 2, but the block store is at 0")
	require.NoError(t, errorOf(a.Apply(t.Context(), consensus.Decided{Height: 1})))
}
