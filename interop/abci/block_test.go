package abci

import (
	"context"
	"slices"
	"testing"
	"time"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/store"
)

func TestMalformedBlocksAreRefused(t *testing.T) {
	ctx := t.Context()
	a := newCluster(t, tendermint.Protocol(), 1).attached(0, &journal{}, store.NewMemory()).caughtUp(t)
	s := a.view.Load(ctx)
	require.NoError(t, errorOf(a.rules.NextBlock(s, a.testBlock(ctx, nil))))
	for cause, edit := range map[string]func(*blocks.Block){
		"does not follow": func(b *blocks.Block) { b.Previous[0]++ },
		"no last commit":  func(b *blocks.Block) { b.Extra = new(blocks.BlockExtra) },
		"1 entries for 0": func(b *blocks.Block) {
			b.Commit = s.NewCommit(make([]blocks.Vote, 1))
		},
	} {
		require.ErrorContains(t, errorOf(a.rules.NextBlock(s, a.testBlock(ctx, edit))), cause)
	}
	s.Version = 2
	require.ErrorContains(t, errorOf(a.rules.NextBlock(s, a.signedBlock(ctx, func(b *blocks.Block) { b.Commit = s.NewCommit(nil) }))),
		"the block has version 1, and the chain 2")
	require.NoError(t, blocks.CheckSize(make([][]byte, blocks.BlockTxsMax), 0))
	require.ErrorContains(t, blocks.CheckSize(make([][]byte, blocks.BlockTxsMax+1), 0), "65537 transactions")
}

func TestResponseNeedsAResultForEachTransaction(t *testing.T) {
	_, err := blocks.State{}.AfterBlock(blocks.Block{Txs: [][]byte{{1}}}, new(comet.FinalizeBlockResponse))
	require.ErrorIs(t, err, ErrApplication)
	require.ErrorContains(t, err, "0 results for 1 transactions")
}

func TestValidatorsStayWithinTheLimitsOfConsensus(t *testing.T) {
	full := blocks.State{Next: slices.Repeat(blocks.Validators{{Power: 1}}, consensus.MembersMax)}
	_, err := full.AfterBlock(blocks.Block{}, &comet.FinalizeBlockResponse{ValidatorUpdates: []comet.ValidatorUpdate{update(0, 1)}})
	require.ErrorIs(t, err, ErrValidatorUpdate)
	require.ErrorContains(t, err, "4097 validators")

	heaviest := blocks.Validators{{Key: testKey(0).Public(), Power: types.MaxTotalVotingPower}}
	require.NoError(t, errorOf(consensus.NewSet(heaviest.Members()...)))
}

// stuffing proposes a small transaction and a large one.
type stuffing struct {
	journal
	bytes int
}

func (s *stuffing) PrepareProposal(context.Context, *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error) {
	return &comet.PrepareProposalResponse{Txs: [][]byte{{1}, make([]byte, s.bytes)}}, nil
}

func TestOversizeProposalIsCutOnlyWithinTheParameters(t *testing.T) {
	start := func(maxBytes string) *testNode {
		c := newCluster(t, tendermint.Protocol(), 1)
		c.base.Versions.Ceiling = new(uint32(1))
		c.base.EmptyInterval = patience
		c.editGenesis(`"max_bytes":"4194304"`, `"max_bytes":"`+maxBytes+`"`)
		return c.start(0, &stuffing{bytes: 4 << 20})
	}
	require.ErrorContains(t, start("4194304").await(func(s Status) bool { return s.Height > 0 }), "PrepareProposal returned 2 transactions")
	n := start("4194305")
	n.reach(1)
	b, _, _, err := n.blocks.BlockAt(1)
	require.NoError(t, err)
	require.Equal(t, [][]byte{{1}}, b.Txs)
}

// judging gives every proposal one verdict.
type judging struct {
	journal
	status comet.ProcessProposalStatus
}

func (j *judging) ProcessProposal(context.Context, *comet.ProcessProposalRequest) (*comet.ProcessProposalResponse, error) {
	return &comet.ProcessProposalResponse{Status: j.status}, nil
}

func TestProposerWithdrawsARejectedBlockAndStopsWithoutAVerdict(t *testing.T) {
	propose := func(status comet.ProcessProposalStatus) ([]byte, error) {
		a := newCluster(t, tendermint.Protocol(), 1).attached(0, &judging{status: status}, store.NewMemory()).caughtUp(t)
		return a.signProposal(t.Context(), blocks.Block{Height: 1, Time: a.genesis.State.Time + 1, Proposer: testKey(0).Public()})
	}
	payload, err := propose(comet.PROCESS_PROPOSAL_STATUS_ACCEPT)
	require.NoError(t, err)
	require.NotEmpty(t, payload)
	payload, err = propose(comet.PROCESS_PROPOSAL_STATUS_REJECT)
	require.NoError(t, err)
	require.Empty(t, payload)
	_, err = propose(comet.PROCESS_PROPOSAL_STATUS_UNKNOWN)
	require.ErrorIs(t, err, host.ErrLocal)
	require.ErrorContains(t, err, "UNKNOWN")
}

func TestSkippedValidatorUpdateIsReported(t *testing.T) {
	var reports reportLog
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.Report = reports.add
	app := &journal{onFinalize: func(_ *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) {
		r.ValidatorUpdates = []comet.ValidatorUpdate{{PubKeyType: "secp256k1", PubKeyBytes: make([]byte, 33)}}
	}}
	require.NoError(t, c.attached(0, app, store.NewMemory()).caughtUp(t).applyNext(t.Context()))
	require.ErrorContains(t, reports.take(), "skipping 1 validator updates of block 1")
}

func TestEarlyProposalGetsItsVoteOnlyAfterTheInterval(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, tendermint.Protocol(), 2)
	c.base.Interval = time.Hour
	c.base.EnforceInterval = true
	a := c.attached(1, &journal{}, store.NewMemory()).caughtUp(t)
	require.NoError(t, a.voting.openSigner())
	next := func() []byte { return a.signedBlock(ctx, func(b *blocks.Block) { b.Extra = new(blocks.BlockExtra) }) }
	require.NoError(t, errorOf(a.Apply(ctx, consensus.Decided{Height: 1, Payload: next()})))
	require.ErrorAs(t, a.Validate(ctx, 2, next()), new(*host.Later))
}
