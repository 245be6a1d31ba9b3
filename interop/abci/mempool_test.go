package abci

import (
	"context"
	"errors"
	"testing"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/txpool"
	"github.com/synodkit/synod/store"
)

func TestSuccessfulTransactionIsNotTakenAgain(t *testing.T) {
	a := newCluster(t, tendermint.Protocol(), 1).attached(0, &journal{}, store.NewMemory()).caughtUp(t)
	require.NoError(t, a.applyNext(t.Context(), "pay"))
	_, _, err := a.pool.Add(t.Context(), []byte("pay"), "")
	require.ErrorContains(t, err, "it is in block 1")
}

// failingRecheck fails instead of checking a transaction again.
type failingRecheck struct{ journal }

func (*failingRecheck) CheckTx(_ context.Context, r *comet.CheckTxRequest) (*comet.CheckTxResponse, error) {
	if r.Type == comet.CHECK_TX_TYPE_RECHECK {
		return nil, errors.New("broken")
	}
	return new(comet.CheckTxResponse), nil
}

func TestFailedRecheckStopsTheNode(t *testing.T) {
	a := newCluster(t, tendermint.Protocol(), 1).attached(0, &failingRecheck{}, store.NewMemory()).caughtUp(t)
	_, _, err := a.pool.Add(t.Context(), []byte("waits"), "")
	require.NoError(t, err)
	require.ErrorIs(t, a.applyNext(t.Context()), ErrApplication)
}

func TestGossipBatchFitsOneMessage(t *testing.T) {
	half := make([]byte, blocks.TxBytesMax/2)
	entries := []txpool.Entry{{Sequence: 1, Raw: half}, {Sequence: 2, Raw: half}, {Sequence: 3, Raw: []byte{1}}}
	require.Equal(t, 2, len(batchAfter(entries, 0)))
	require.Equal(t, 2, len(batchAfter(entries, 1)))
}
