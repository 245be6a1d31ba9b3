package abci

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/store"
)

// judgeEvidence returns the verdict on a double vote of validator 0 in the decision of one block, with the date of another.
func (n *testNode) judgeEvidence(offence, stated blocks.State) error {
	s := n.view.Load(n.t.Context())
	e := n.evidenceAgainst(0, 0, offence.Decision)
	v := blocks.DoubleVote{First: e.First, Second: e.Second}
	var err error
	v.Charge, err = n.rules.ChargeOf(e)
	require.NoError(n.t, err)
	if v.Offence, err = n.evidence.offenceOf(s, v.Charge, blocks.Date{Height: stated.Height, Time: stated.Time}); err != nil {
		return err
	}
	return n.evidence.checkDoubleVotes(s, blocks.Block{Extra: &blocks.BlockExtra{DoubleVotes: []blocks.DoubleVote{v}}})
}

func (n *testNode) stateAt(height int64) blocks.State {
	n.reach(height)
	s, err := n.blocks.StateAt(height)
	require.NoError(n.t, err)
	return s
}

func TestStateSyncBringsTheDatesOfEvidence(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 1)
	first := c.start(0, &journal{})
	first.reach(7)
	c.base.StateSync = true
	app := &journal{}
	joiner := c.start(1, app)
	joiner.reach(7)
	require.Positive(t, app.restored.Load())
	require.ErrorIs(t, joiner.judgeEvidence(first.stateAt(1), first.stateAt(4)), blocks.ErrFalseEvidence)
	require.NoError(t, joiner.judgeEvidence(first.stateAt(1), first.stateAt(1)))
}

func TestPrunedNodeServesTheDatesOfItsOldestState(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 1)
	c.editGenesis(`"100000"`, `"10"`)
	c.editGenesis(`"172800000000000"`, `"1"`)
	c.base.Retain = 10
	c.base.EmptyInterval = time.Millisecond
	n := c.start(0, &journal{})
	n.reach(40)
	n.stop()
	require.LessOrEqual(t, countKeys(t, n.blocks, blockstore.DateKeys), 24)

	oldest, err := n.blocks.FirstStates(0)
	require.NoError(t, err)
	empty := newCluster(t, c.base.Protocol, 1).start(1, baseApp{})
	empty.reach(0)
	s, err := empty.syncerFromGenesis()
	require.NoError(t, err)
	forged := true
	s.ask = func(_ context.Context, _ p2p.PeerID, q syncRequest) ([]byte, error) {
		raw, err := n.syncServer.listDates(q.Number)
		var page []blocks.DatedBlock
		require.NoError(t, chain.Unmarshal(raw, &page))
		if forged {
			page[0].Date.Time++
		}
		return blocks.Encode(page[:min(len(page), 3)]), err
	}
	offered := &candidate{snapshot: snapshot{State: oldest[0]}, sources: []source{{peer: "node0"}}}
	require.ErrorIs(t, s.fetchDates(t.Context(), offered), ErrSnapshot)
	forged = false
	require.NoError(t, s.fetchDates(t.Context(), offered))
	require.NoError(t, empty.blocks.Writer().Flush(t.Context(), store.Visible))
	_, err = empty.blocks.ChargeAt(oldest[0], testKey(0).Public(), oldest[0].Height-10)
	require.NoError(t, err)
}

func TestOffenceBeforeVersion2HasNoDate(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.Versions.Ceiling = new(uint32(1))
	n := c.start(0, &journal{})
	n.reach(2)
	n.stop()
	c.base.Versions = host.VersionConfig{}
	n = c.startOn(0, n.config.App, n.config.Store)
	first := n.stateAt(1)
	for first.Version < 2 {
		first = n.stateAt(first.Height + 1)
	}
	require.ErrorIs(t, n.judgeEvidence(n.stateAt(1), first), blocks.ErrFalseEvidence)
	require.NoError(t, n.judgeEvidence(first, first))
}

func TestLongerEvidenceAgeRevivesNothing(t *testing.T) {
	s := afterEmptyBlock(t, blocks.State{Height: 100, Time: 100, Version: 2})
	s.Params, _ = new(blocks.DefaultParams().ToProto()).Marshal()
	require.True(t, s.Expired(blocks.Date{Height: 99, Time: 99}))
	require.False(t, s.Expired(blocks.Date{Height: 100, Time: 100}))
}
