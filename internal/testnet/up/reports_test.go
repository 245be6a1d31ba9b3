package up

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cluster"
)

// forkedNode shows another chain than its own for a number of reads.
type forkedNode struct {
	cluster.Handle
	reads int
	fork  func([]api.Header) []api.Header
}

func (f *forkedNode) Headers(ctx context.Context, from uint64, limit int) ([]api.Header, error) {
	page, err := f.Handle.Headers(ctx, from, limit)
	if f.reads--; f.reads >= 0 && len(page) > 0 {
		page = f.fork(page)
	}
	return page, err
}

func TestForkAfterTheGoal(t *testing.T) {
	t.Parallel()
	other := func(page []api.Header) []api.Header { page[0].Hash[0]++; return page }
	shorter := func(page []api.Header) []api.Header { return page[:1] }
	for name, tc := range map[string]struct {
		consensus string
		node      forkedNode
		settle    time.Duration
		want      string
	}{
		"is resolved":       {"leaderschedule", forkedNode{reads: 1, fork: other}, 0, ""},
		"is shorter":        {"leaderschedule", forkedNode{reads: 1, fork: shorter}, 0, ""},
		"lasts":             {"leaderschedule", forkedNode{reads: math.MaxInt, fork: other}, refresh, "chains differ at block 1"},
		"of decided blocks": {"tendermint", forkedNode{reads: 1, fork: other}, 0, "chains differ at block 1"},
	} {
		t.Run(name, func(t *testing.T) {
			o := Options{Nodes: 2, limits: limits{settle: tc.settle}}
			o.Consensus = tc.consensus
			o.plant.launch = func(l *cluster.Launch) {
				announce := l.Up
				if l.Index == 1 {
					l.Up = func(ctx context.Context, in cluster.Instance) error {
						tc.node.Handle, in.Handle = in.Handle, &tc.node
						return announce(ctx, in)
					}
				}
			}
			s, err := planted(t, o)
			if tc.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tc.want)
			}
			require.Equal(t, tc.want == "", s.Converged)
		})
	}
}

func TestConflictingFinalBlocksAreNotReadAgain(t *testing.T) {
	reports := []report{{hashes: hashesOf(6, 4, 1)}, {hashes: hashesOf(6, 4, 1), final: 5}, {hashes: hashesOf(6, 4, 2), final: 3}}
	require.False(t, switchingForks(reports, 3))
	require.True(t, switchingForks(reports, 4))
	reports[2].final = 4
	require.False(t, switchingForks(reports, 4))
}
