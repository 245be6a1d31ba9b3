package abci

import (
	"testing"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	cometpb "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
)

// rivalVote returns a validator's true vote for a block, and an edited one for another header.
func rivalVote(b *types.LightBlock, i int, edit func(*types.Vote)) *types.DuplicateVoteEvidence {
	signer := signingAs(i, nil)
	first := &types.Vote{Type: cometpb.PrecommitType, Height: b.Height, BlockID: b.Commit.BlockID, Timestamp: b.Time, ValidatorAddress: blocks.AddressOf(testKey(i).Public())}
	second := first.Copy()
	second.BlockID.Hash = hashOf(nil)
	edit(second)
	first.Signature = signer.signRaw(types.VoteSignBytes("test", first.ToProto()))
	second.Signature = signer.signRaw(types.VoteSignBytes("test", second.ToProto()))
	return &types.DuplicateVoteEvidence{VoteA: first, VoteB: second}
}

func inAnotherRound(v *types.Vote) { v.Round = 7 }

// misbehaviorLog returns an application that passes on the misbehaviour that it learns of.
func misbehaviorLog() (*journal, chan comet.Misbehavior) {
	log := make(chan comet.Misbehavior, 100)
	return &journal{onFinalize: func(r *comet.FinalizeBlockRequest, _ *comet.FinalizeBlockResponse) {
		for _, m := range r.Misbehavior {
			log <- m
		}
	}}, log
}

func (n *testNode) expectConviction(log chan comet.Misbehavior, offender int, at *types.LightBlock) {
	n.t.Helper()
	require.NoError(n.t, n.await(func(Status) bool { return len(log) > 0 }))
	require.Equal(n.t, comet.Misbehavior{
		Type: comet.MISBEHAVIOR_TYPE_DUPLICATE_VOTE, Validator: comet.Validator{Address: blocks.AddressOf(testKey(offender).Public()), Power: 10},
		Height: at.Height, Time: at.Time, TotalVotingPower: at.ValidatorSet.TotalVotingPower(),
	}, <-log)
	n.reach(n.height() + 3)
	require.Empty(n.t, log)
	require.Empty(n.t, n.evidence.accused.Load(n.t.Context()))
}

// A full node gets the evidence after the offender has left.
func TestTwoSignedHeadersAreEvidence(t *testing.T) {
	onEveryProtocol(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 2)
		c.editGenesis(`"chain_id"`, `"app_state":{"evidence":{"evidence":[]}},"chain_id"`)
		app, log := misbehaviorLog()
		c.start(0, &journal{})
		c.start(1, &journal{})
		n := c.start(2, app)
		b := n.lightBlock(n.include("power 1 0") + 1)
		require.ErrorContains(t, n.provider().ReportEvidence(t.Context(), rivalVote(n.lightBlock(b.Height+1), 1, inAnotherRound)), "no validator")
		require.NoError(t, n.provider().ReportEvidence(t.Context(), rivalVote(b, 1, inAnotherRound)))
		n.expectConviction(log, 1, b)
		require.ErrorContains(t, n.provider().ReportEvidence(t.Context(), rivalVote(b, 1, inAnotherRound)), "stale")
	})
}

func TestWaysToFindTwoSignedHeaders(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, tendermint.Protocol(), 1), t.Context()
	c.base.EmptyInterval = patience
	app, log := misbehaviorLog()
	n := c.start(0, app)
	n.reach(1)
	id := n.view.Load(ctx).LastID()
	id.Hash[0]++
	require.NoError(t, errorOf(n.voting.receiveVotes(ctx, "peer", []blocks.Vote{n.voting.newVote(id)})))
	n.include("convicts")
	n.include("reports")
	require.Len(t, log, 1)
	require.EqualValues(t, 1, (<-log).Height)

	n.stop()
	c.base.EmptyInterval = c.base.Interval
	n = c.startOn(0, n.config.App, n.config.Store)
	b, forged := n.lightBlock(2), n.lightBlock(2)
	rival := rivalVote(b, 0, inAnotherRound).VoteB
	forged.Commit = &types.Commit{Height: 2, Round: rival.Round, BlockID: rival.BlockID, Signatures: []types.CommitSig{{}, rival.CommitSig()}}
	require.NoError(t, n.provider().ReportEvidence(ctx, &types.LightClientAttackEvidence{ConflictingBlock: forged}))
	n.expectConviction(log, 0, b)

	b = n.lightBlock(n.height())
	n.stop()
	c.base.Retain = 1
	n = c.startOn(0, n.config.App, n.config.Store)
	n.reach(b.Height + 8)
	require.ErrorContains(t, errorOf(n.rpc.Block(ctx, &b.Height)), "not available")
	require.NoError(t, n.provider().ReportEvidence(ctx, rivalVote(b, 0, inAnotherRound)))
	n.expectConviction(log, 0, b)
}

func TestFalseEvidenceOfHeadersIsRefused(t *testing.T) {
	n, ctx := newCluster(t, tendermint.Protocol(), 1).start(0, &journal{}), t.Context()
	b := n.lightBlock(2)
	for name, edit := range map[string]func(*types.Vote){
		"same header":  func(v *types.Vote) { v.BlockID.Hash = b.Hash() },
		"for nil":      func(v *types.Vote) { v.BlockID = types.BlockID{} },
		"other height": func(v *types.Vote) { v.Height++ },
		"prevote":      func(v *types.Vote) { v.Type = cometpb.PrevoteType },
	} {
		require.ErrorContains(t, n.provider().ReportEvidence(ctx, rivalVote(b, 0, edit)), blocks.ErrFalseEvidence.Error(), name)
	}
	e := rivalVote(b, 0, inAnotherRound)
	d := blocks.NewDoubleHeader(testKey(0).Public(), e.VoteA.ToProto(), e.VoteB.ToProto())
	e.VoteB.Round++
	require.ErrorContains(t, n.provider().ReportEvidence(ctx, e), "invalid signature")
	e.VoteB.BlockID.Hash = []byte{1}
	require.ErrorContains(t, n.provider().ReportEvidence(ctx, e), blocks.ErrFalseEvidence.Error())
	require.ErrorContains(t, n.provider().ReportEvidence(ctx, new(types.DuplicateVoteEvidence)), "neither")

	n.reach(4)
	n.stop()
	s := n.view.Load(ctx)
	propose := func(edit func(*blocks.DoubleVote)) error {
		v, err := n.evidence.dateDoubleHeader(s, d)
		require.NoError(t, err)
		edit(&v)
		return n.evidence.checkDoubleVotes(s, blocks.Block{Extra: &blocks.BlockExtra{DoubleVotes: []blocks.DoubleVote{v}}})
	}
	require.NoError(t, propose(func(*blocks.DoubleVote) {}))
	require.ErrorIs(t, propose(func(v *blocks.DoubleVote) { v.Second = v.First }), blocks.ErrFalseEvidence)
	require.ErrorIs(t, propose(func(v *blocks.DoubleVote) { v.Offence.Height++ }), blocks.ErrFalseEvidence)
	require.ErrorIs(t, propose(func(v *blocks.DoubleVote) { v.Charge.Decision++ }), blocks.ErrFalseEvidence)
	require.ErrorAs(t, n.newAdapter(ctx).checkEra(s, blocks.Block{Extra: &blocks.BlockExtra{Era: 1}}), new(*host.Later))
}

// Without its file, a restored validator cannot know what it has signed.
func TestLostHeadersAreNoEvidence(t *testing.T) {
	n, lost := restoreAfterLoss(t, newCluster(t, tendermint.Protocol(), 1))
	b := n.lightBlock(lost.Height)
	require.ErrorContains(t, n.provider().ReportEvidence(t.Context(), &types.LightClientAttackEvidence{ConflictingBlock: lost}), "older than era 1")
	require.NoError(t, n.provider().ReportEvidence(t.Context(), rivalVote(b, 0, inAnotherRound)))
}

// The offender has shown this node one header, and the proposer another.
func TestCommitRevealsTwoSignedHeaders(t *testing.T) {
	a, ctx := idleAdapter(t, &journal{}), t.Context()
	apply := func(height uint64) {
		payload := a.signedBlock(ctx, func(b *blocks.Block) { b.Extra = new(blocks.BlockExtra) })
		require.NoError(t, errorOf(a.Apply(ctx, consensus.Decided{Height: height, Payload: payload})))
	}
	apply(1)
	id := a.view.Load(ctx).LastID()
	id.Hash[0]++
	require.NoError(t, errorOf(a.voting.receiveVotes(ctx, "peer", []blocks.Vote{testVote(a.rules, 1, id)})))
	require.Empty(t, a.evidence.accused.Load(ctx))
	apply(2)
	require.Contains(t, a.evidence.accused.Load(ctx), testKey(1).Public())
}
