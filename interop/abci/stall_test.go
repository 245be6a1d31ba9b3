package abci

import (
	"context"
	"strings"
	"testing"
	"time"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
)

func TestNodeBehindPrunedPeersNamesTheRemedy(t *testing.T) {
	onBothShapes(t, func(t *testing.T, p host.Protocol) {
		c, ctx := newCluster(t, p, 1), t.Context()
		c.base.Retain = 4
		first := c.start(0, &journal{})
		first.reach(12)
		first.stop()
		c.base.Retain = 0 // so that no later pruning overtakes the state sync
		first = c.startOn(0, first.config.App, first.config.Store)
		first.reach(0)

		stalls := make(chan string, 1)
		c.base.Timeout = 20 * time.Millisecond // so that the stall is reported soon
		c.base.Report = func(err error) {
			if strings.Contains(err.Error(), "its peers have pruned decision 1,") {
				select {
				case stalls <- err.Error():
				default:
				}
			}
		}
		late := c.start(1, &journal{})
		select {
		case report := <-stalls:
			require.Contains(t, report, "use state sync")
		case <-time.After(patience):
			require.Fail(t, "the node has not reported the pruning")
		}
		_, pruned := late.monitor.prunedByPeers(ctx, first.view.Load(ctx).Decision)
		require.False(t, pruned, "the peer has this decision")
		_, pruned = late.monitor.prunedByPeers(ctx, 1<<40)
		require.False(t, pruned, "the peer has not made this decision")

		late.stop()
		c.base.StateSync, c.base.Timeout = true, first.config.Timeout
		c.startOn(1, serveApp(t, &journal{}), late.config.Store).reach(first.height() + 1)
	})
}

// corruptChunks serves snapshots whose last byte is wrong.
type corruptChunks struct{ *journal }

func (c corruptChunks) LoadSnapshotChunk(ctx context.Context, r *comet.LoadSnapshotChunkRequest) (*comet.LoadSnapshotChunkResponse, error) {
	response, err := c.journal.LoadSnapshotChunk(ctx, r)
	response.Chunk = append([]byte(nil), response.Chunk...)
	response.Chunk[len(response.Chunk)-1]++
	return response, err
}

func TestCorruptSnapshotNamesItsSource(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 1)
	c.start(0, corruptChunks{&journal{}}).reach(7)
	c.base.StateSync = true
	err := c.start(1, &journal{}).failure()
	require.ErrorIs(t, err, host.ErrDiverged)
	require.Regexp(t, `snapshot \d+ from \[node0\]`, err.Error())
}
