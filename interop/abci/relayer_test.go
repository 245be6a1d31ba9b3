package abci

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/light"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/stm"
)

func TestOneMoreBlockProvesATransaction(t *testing.T) {
	onEveryProtocol(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 2)
		c.base.EmptyInterval = time.Hour
		c.start(1, &journal{})
		n := c.start(0, &journal{})
		n.reach(1)
		height := n.include("packet")
		after, err := n.blocks.StateAt(height)
		require.NoError(t, err)
		require.EqualValues(t, after.AppHash, n.lightBlock(height+1).AppHash)

		a := n.newAdapter(t.Context())
		set(t.Context(), a.committedAt, time.Now().Add(-time.Minute))
		due, err := stm.Query(t.Context(), a.blockDue)
		require.NoError(t, err)
		require.False(t, due, "the empty block needs no proof")
	})
}

// pricing adds a transaction to every block.
type pricing struct{ *journal }

func (pricing) PrepareProposal(_ context.Context, r *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error) {
	return &comet.PrepareProposalResponse{Txs: append(r.Txs, fmt.Append(nil, "price ", r.Height))}, nil
}

func TestTransactionsOfTheApplicationNeedNoProof(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.EmptyInterval = time.Hour
	n := c.start(0, pricing{&journal{}})
	n.reach(1)
	height := n.include("packet")
	n.reach(height + 1)
	n.stop()

	a := n.newAdapter(t.Context())
	set(t.Context(), a.committedAt, time.Now().Add(-time.Minute))
	due, err := stm.Query(t.Context(), a.blockDue)
	require.NoError(t, err)
	require.False(t, due)
}

// The RPC holds back requests for the block that is being executed.
func TestExecutionIsAnnouncedBeforeFinalizeBlock(t *testing.T) {
	executing, checked := make(chan struct{}), make(chan struct{})
	defer close(checked)
	n := newCluster(t, tendermint.Protocol(), 1).start(0, &journal{onFinalize: func(q *comet.FinalizeBlockRequest, _ *comet.FinalizeBlockResponse) {
		if q.Height == 2 {
			close(executing)
			<-checked
		}
	}})
	<-executing
	require.EqualValues(t, 1, n.height())
	require.EqualValues(t, 2, n.view.Executing(t.Context()))
}

// Hermes takes the height from abci_info, and at once asks for that header, its commit, results and both validator sets.
func TestRelayerFindsTheApplicationsLastBlock(t *testing.T) {
	c, ctx := newCluster(t, tendermint.Protocol(), 2), t.Context()
	n := c.start(0, &journal{})
	c.start(1, &journal{})
	last := n.include("power 1 7") + 4
	for height := int64(0); height < last; {
		info, err := n.rpc.ABCIInfo(ctx)
		require.NoError(t, err)
		height = info.Response.LastBlockHeight
		require.NoError(t, errorOf(n.rpc.Header(ctx, &height)))
		require.NoError(t, errorOf(n.rpc.BlockResults(ctx, &height)))
		require.NoError(t, errorOf(n.rpc.Validators(ctx, new(height+1), nil, nil)))
		n.lightBlock(height)
	}
}

// upgrading refuses the block of an upgrade plan, as the Cosmos SDK does.
type upgrading struct {
	*journal
	height int64
}

func (u upgrading) FinalizeBlock(ctx context.Context, r *comet.FinalizeBlockRequest) (*comet.FinalizeBlockResponse, error) {
	if r.Height == u.height {
		return nil, errors.New("an upgrade is due")
	}
	return u.journal.FinalizeBlock(ctx, r)
}

// This follows docs/guides/ibc.md, with the checks that ibc-go leaves to CometBFT's light client.
func TestClientFollowsANewChainID(t *testing.T) {
	onBothShapes(t, func(t *testing.T, p host.Protocol) {
		const plan = 3
		verify := func(trusted *types.SignedHeader, signers *types.ValidatorSet, b *types.LightBlock) error {
			return light.Verify(trusted, signers, b.SignedHeader, b.ValidatorSet, time.Hour, time.Now(), time.Minute, light.DefaultTrustLevel)
		}
		c := newCluster(t, p, 2)
		nodes := []*testNode{c.start(0, upgrading{&journal{}, plan}), c.start(1, upgrading{&journal{}, plan})}
		require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error { // the other may be unable to decide alone
			tx.Check(nodes[0].ended.Get(tx) != nil || nodes[1].ended.Get(tx) != nil)
			return nil
		}))

		c.base.Interval = 24 * time.Hour
		for _, n := range nodes {
			n.stop()
		}
		for i, n := range nodes { // the applications skip the upgrade
			nodes[i] = c.startOn(i, serveApp(t, &journal{}), n.config.Store)
		}
		n := nodes[0]
		first, before, last := n.lightBlock(1), n.lightBlock(plan-1), n.lightBlock(plan)
		require.NoError(t, verify(first.SignedHeader, first.ValidatorSet, last))
		planned, err := n.blocks.StateAt(plan - 1)
		require.NoError(t, err)
		require.EqualValues(t, planned.AppHash, last.AppHash, "it proves the upgraded client")
		for _, n := range nodes {
			n.reach(plan)
			n.stop()
			require.EqualValues(t, plan, n.height(), "the export would lose a later block")
		}

		c = newCluster(t, p, 2)
		c.editGenesis(`"chain_id":"test"`, `"chain_id":"test-2"`)
		c.editGenesis(`"initial_height":"1"`, fmt.Sprintf(`"initial_height":"%d"`, plan+1))
		c.start(1, baseApp{})
		n = c.start(0, baseApp{})
		n.reach(plan + 3)
		commit, err := n.rpc.Commit(t.Context(), new(int64(plan+3)))
		require.NoError(t, err)
		upgraded := &types.Header{ChainID: "test-2", Height: plan + 1, Time: before.Time, NextValidatorsHash: before.NextValidatorsHash}
		next := &types.LightBlock{SignedHeader: &commit.SignedHeader, ValidatorSet: last.ValidatorSet}
		require.NoError(t, verify(&types.SignedHeader{Header: upgraded}, last.ValidatorSet, next))
		require.Error(t, verify(last.SignedHeader, last.ValidatorSet, next), "a client that has missed the upgrade")
	})
}
