package timeline

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/ruletap"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func vote() host.Event { return host.Event{Kind: host.EventFact, Step: "prevote", Member: "a"} }

func TestUnwatchedEventsAllocateNothing(t *testing.T) {
	r := New(nil)
	require.Zero(t, testing.AllocsPerRun(10, func() { r.Consensus(t.Context(), vote()) }))
}

func TestRecordingFollowsTheTipAndEndsWithItsLease(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		r := New(consensus.ID.String)
		kinds := func(height uint64) (all []string) {
			for _, s := range r.Read(ctx, height, 4).Steps {
				all = append(all, s.Kind)
			}
			return all
		}
		r.Consensus(ctx, vote())
		assert.Empty(t, kinds(5))

		r.Consensus(ctx, vote())
		r.Chain(ctx, chainsel.Event{Tip: chain.Tip{BlockNo: 6}, Move: chainsel.Switch{Added: 2}})
		r.Fired(ctx, ruletap.Firing{Rule: "give up", Timer: "round"})
		assert.Equal(t, [][]string{{"vote", "block"}, {"block"}, {"timeout"}}, [][]string{kinds(5), kinds(6), kinds(7)})

		err := env.Sleep(ctx, lease)
		r.Consensus(ctx, vote())
		assert.False(t, r.Watching())
		assert.Zero(t, r.history)
		return err
	}).Err)
}

func TestHistoryIsBounded(t *testing.T) {
	const total = 3 * stepsMax
	for _, perHeight := range []int{1, 500, total} {
		var h history
		for i := range total {
			h.add(uint64(i/perHeight), api.Step{Micros: int64(i)})
		}
		held := 0
		for _, height := range h.heights {
			held += len(height.Steps)
		}
		require.LessOrEqual(t, held, stepsMax)
		require.LessOrEqual(t, len(h.heights), heightsMax)
		last := h.at(uint64((total - 1) / perHeight))
		require.Equal(t, perHeight, len(last.Steps)+last.Dropped)
		require.EqualValues(t, total-perHeight, last.Steps[0].Micros)
		require.EqualValues(t, total-1, last.Steps[len(last.Steps)-1].Micros)
	}
}
