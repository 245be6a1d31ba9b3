package abci

import (
	"context"
	"fmt"
	"testing"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/txpool"
)

// choosy always refuses "invalid", and refuses "early" once.
type choosy struct {
	journal
	refused bool
}

func (a *choosy) CheckTx(ctx context.Context, r *comet.CheckTxRequest) (*comet.CheckTxResponse, error) {
	if tx := string(r.Tx); tx == "invalid" || tx == "early" && !a.refused {
		a.refused = true
		return &comet.CheckTxResponse{Code: 1}, nil
	}
	return a.journal.CheckTx(ctx, r)
}

func TestRefusedTransactionIsOfferedAgain(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.start(0, &choosy{})
	require.Positive(t, c.start(1, &journal{}).include("early"))
}

func TestBatchKeepsItsValidTransactionsUpToTheLimit(t *testing.T) {
	n, ctx := newCluster(t, tendermint.Protocol(), 2).start(0, &choosy{}), t.Context() // without a quorum
	n.reach(0)
	receive := func(want int, texts ...string) {
		var txs [][]byte
		for _, text := range texts {
			txs = append(txs, []byte(text))
		}
		taken, err := n.txRelay.receiveTxs(ctx, "peer", txs)
		require.NoError(t, err)
		require.Equal(t, want, taken)
	}
	receive(4, "a", "invalid", "a", "b")
	receive(4, "b", "c", "invalid", "d")
	require.Equal(t, "[a b c d]", fmt.Sprintf("%s", txpool.RawTxs(n.pool.Load(ctx))))
	filler := make([][]byte, poolTxsMax-5)
	for i := range filler {
		filler[i] = fmt.Append(nil, i)
	}
	_, _, err := n.pool.AddAll(ctx, filler, "")
	require.NoError(t, err)
	receive(2, "a", "last", "surplus", "b")
	require.Len(t, n.pool.Load(ctx), poolTxsMax)
	_, _, err = n.pool.Add(ctx, []byte("surplus"), "")
	require.ErrorContains(t, err, fmt.Sprintf(" of %d bytes,", blocks.BytesOf(txpool.RawTxs(n.pool.Load(ctx)))), "refused ones take no room")
}
