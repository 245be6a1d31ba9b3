package abci

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
)

func onEveryProtocol(t *testing.T, test func(*testing.T, host.Protocol)) {
	for _, e := range builtin.Catalog() {
		if CheckProtocol(e.Protocol) == nil {
			name, _ := e.Protocol.Describe()
			t.Run(name, func(t *testing.T) { t.Parallel(); test(t, e.Protocol) })
		}
	}
}

// badRelease has another app hash and other validators after block 3.
func badRelease() *journal {
	return &journal{onFinalize: func(q *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) {
		if q.Height == 3 {
			r.AppHash, r.ValidatorUpdates = []byte{0xBA, 0xD0}, []comet.ValidatorUpdate{update(9, 1000)}
		}
	}}
}

func TestHaltedChainGoesOnAfterARollback(t *testing.T) {
	onEveryProtocol(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 2)
		good, bad := c.start(0, &journal{}), c.start(1, badRelease())
		require.Eventually(t, func() bool { return strings.HasSuffix(good.voting.explainVotes(t.Context()), "with app hash BAD0") }, patience, time.Millisecond)
		a := good.newAdapter(t.Context())
		a.turnEnds = time.Now()
		require.NoError(t, errorOf(a.Prepare(t.Context(), 0, 0)))
		require.Nil(t, a.processed, "a block was proposed on results that no quorum has")
		bad.stop()
		confirmed, err := LastConfirmed(bad.config.Store)
		require.NoError(t, err)
		require.EqualValues(t, 2, confirmed.Height)
		require.ErrorContains(t, c.startOn(1, bad.config.App, bad.config.Store).failure(), "roll the application back")

		fixed := c.startOn(1, serveApp(t, &journal{}), bad.config.Store)
		fixed.reach(6)
		good.reach(6)
		want, err := good.rpc.BlockResults(t.Context(), new(int64(3)))
		require.NoError(t, err)
		got, err := fixed.rpc.BlockResults(t.Context(), new(int64(3)))
		require.NoError(t, err)
		require.Equal(t, want, got)

		fixed.stop()
		require.ErrorContains(t, c.startOn(1, serveApp(t, badRelease()), bad.config.Store).failure(), "after block 3 is BAD0, the chain's is")
	})
}

func TestOutvotedNodeRejoinsAfterARollback(t *testing.T) {
	onBothShapes(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 4)
		for i := range 3 {
			c.start(i, &journal{})
		}
		bad := c.start(3, badRelease())
		require.ErrorIs(t, bad.failure(), host.ErrDiverged)
		require.EqualValues(t, 3, bad.height())
		c.startOn(3, serveApp(t, &journal{}), bad.config.Store).reach(6)
	})
}

// doubling loses the first Commit of block 3, and then gives that block another app hash.
type doubling struct {
	journal
	runs int // of block 3
}

func (d *doubling) FinalizeBlock(ctx context.Context, q *comet.FinalizeBlockRequest) (*comet.FinalizeBlockResponse, error) {
	if q.Height == 3 {
		if d.runs++; d.runs > 1 {
			return &comet.FinalizeBlockResponse{AppHash: []byte("twice")}, nil
		}
	}
	return d.journal.FinalizeBlock(ctx, q)
}

func (d *doubling) Commit(ctx context.Context, q *comet.CommitRequest) (*comet.CommitResponse, error) {
	if d.runs == 1 {
		return nil, errors.New("lost")
	}
	return d.journal.Commit(ctx, q)
}

func TestInterruptedBlockKeepsItsResultsUntilARollback(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	n := c.start(0, &doubling{})
	require.ErrorContains(t, n.failure(), "Commit")
	for range 2 { // as under a supervisor
		n.stop()
		n = c.startOn(0, n.config.App, n.config.Store)
		require.ErrorContains(t, n.await(func(s Status) bool { return s.Height >= 3 }), "restart the application")
	}
	n.stop()
	require.NoError(t, NoteRollback(t.Context(), n.config.Store))
	c.startOn(0, n.config.App, n.config.Store).reach(4)
}
