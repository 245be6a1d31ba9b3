package abci

import (
	"context"
	"crypto/sha256"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

func TestFailedRepeatDoesNotHideASuccess(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.Interval, c.base.EmptyInterval = time.Microsecond, time.Microsecond
	var runs atomic.Int64
	n := c.start(0, &journal{onFinalize: func(q *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) {
		if len(q.Txs) > 0 && runs.Add(1) > 1 {
			r.TxResults[0].Code = 7
		}
	}})
	first := n.include("pay")
	n.reach(first + 1000) // the pool refuses a repeat until then
	repeat, err := n.rpc.BroadcastTxCommit(t.Context(), []byte("pay"))
	require.NoError(t, err)
	require.EqualValues(t, 7, repeat.TxResult.Code)
	hash := sha256.Sum256([]byte("pay"))
	found, err := n.rpc.Tx(t.Context(), hash[:], false)
	require.NoError(t, err)
	require.Equal(t, first, found.Height)
}

// retainsEarly gives a retain_height only up to block 5.
type retainsEarly struct{ *journal }

func (a retainsEarly) Commit(ctx context.Context, q *comet.CommitRequest) (*comet.CommitResponse, error) {
	r, err := a.journal.Commit(ctx, q)
	if err == nil && a.height() <= 5 {
		r.RetainHeight = min(a.height(), 3)
	}
	return r, err
}

func TestRetainHeightHoldsUntilTheNext(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.Retain = 1
	n := c.start(0, retainsEarly{&journal{}})
	n.reach(10)
	require.NoError(t, errorOf(n.rpc.Block(t.Context(), new(int64(3)))))
}

func TestLongestEmptyIntervalIsNoStall(t *testing.T) {
	c := Config{EmptyInterval: math.MaxInt64, Timeout: time.Second}
	require.Equal(t, c.EmptyInterval, c.stallTime())
}

func TestResultsTooLargeToStoreAreReported(t *testing.T) {
	events := []comet.Event{{Type: strings.Repeat("x", store.BatchBytesMax)}}
	stored, reports := blockstore.Store{store.NewMemory()}, 0
	w := stored.Writer()
	w.PutResults(t.Context(), blocks.Block{Height: 2, Txs: [][]byte{[]byte("tx")}},
		comet.FinalizeBlockResponse{Events: events, TxResults: []*comet.ExecTxResult{{Code: 3, Events: events}}}, func(error) { reports++ })
	require.NoError(t, w.Flush(t.Context(), store.Durable))
	require.Equal(t, 2, reports)
	require.NoError(t, errorOf(stored.Get(blockstore.KeyOf(blockstore.ResponseKeys, int64(2)))))
}
