package abci

import (
	"context"
	"slices"
	"testing"
	"time"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// The validator runs twice from one genesis, so its votes conflict in each protocol's own format.
func TestRealDoubleVoteIsReported(t *testing.T) {
	onEveryProtocol(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 1)
		other := newCluster(t, p, 1)
		other.base.Genesis = c.base.Genesis
		app, log := misbehaviorLog()
		n := c.start(0, app)
		said := func(n *testNode) []host.Signed {
			n.reach(2)
			facts, err := stm.Query(t.Context(), func(tx *stm.Tx) []host.Signed {
				facts, _ := n.replica.Get(tx).Feed(tx, 0)
				return facts
			})
			require.NoError(t, err)
			return facts
		}
		own := said(n)
		key := testKey(0).Public()
		for _, second := range said(other.start(0, &journal{})) {
			for _, first := range own {
				e := host.Evidence{Offender: consensus.ID(key[:]), First: first.Raw, Second: second.Raw}
				if _, err := n.rules.ChargeOf(e); err != nil {
					continue
				}
				n.evidence.keepDoubleVote(t.Context(), e)
				require.NoError(t, n.await(func(Status) bool { return len(log) > 0 }))
				n.evidence.keepDoubleVote(t.Context(), e)
				n.reach(n.height() + 3)
				require.Len(t, log, 1)
				return
			}
		}
		t.Fatal("no votes conflict")
	})
}

// The offender first accuses itself of a height that has expired.
func TestExpiredEvidenceHidesNoLaterOffence(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 4)
	c.editGenesis(`"100000"`, `"10"`)
	c.editGenesis(`"172800000000000"`, `"1"`)
	c.base.CommitWait = time.Millisecond
	app, log := misbehaviorLog()
	app.onInit.Validators = []comet.ValidatorUpdate{update(0, 1000), update(1, 1)}
	n := c.start(0, app)
	n.reach(14)
	n.receiveDoubleVoteAt(1, func(host.Status) (epoch, height uint64) { return 0, 1 })
	n.reach(n.height() + 4)
	require.Empty(t, log)
	n.receiveDoubleVote(1, 0)
	n.reach(n.height() + 6)
	require.Len(t, log, 1)
}

// The SDK ignores evidence that expires on its way, so such a conviction must not shield the offender.
func TestOldHeaderHidesNoOffenceInARound(t *testing.T) {
	inRound := blocks.Charge{Epoch: 3}
	atHeight := blocks.Charge{Epoch: 3, Decision: 7}
	s := afterEmptyBlock(t, blocks.State{}, blocks.DoubleVote{Charge: atHeight})
	require.False(t, s.Convicted(inRound))
	s = afterEmptyBlock(t, s, blocks.DoubleVote{Charge: inRound})
	require.True(t, s.Convicted(inRound))
	require.True(t, s.Convicted(atHeight))
}

// The SDK stops at evidence against a validator that it has forgotten.
func TestFalseDateIsRefusedAfterAnyWait(t *testing.T) {
	for _, age := range []string{"100000", "2"} {
		ctx := t.Context()
		_, n, _ := startMovingStake(t, age)
		n.stop()
		s := n.view.Load(ctx)
		_, before, after, err := n.blocks.BlockAt(4)
		require.NoError(t, err)
		propose := func(offender int, epoch, decision uint64, at blocks.State) error {
			e := n.evidenceAgainst(offender, epoch, decision)
			v := blocks.DoubleVote{First: e.First, Second: e.Second}
			v.Charge, err = n.rules.ChargeOf(e)
			require.NoError(t, err)
			if v.Offence, err = n.evidence.offenceOf(s, v.Charge, blocks.Date{Height: at.Height, Time: at.Time}); err != nil {
				return err
			}
			return n.evidence.checkDoubleVotes(s, blocks.Block{Extra: &blocks.BlockExtra{DoubleVotes: []blocks.DoubleVote{v}}})
		}
		require.ErrorIs(t, propose(1, before.Epoch, after.Decision, s), blocks.ErrFalseEvidence)
		require.ErrorIs(t, propose(0, s.Epoch, s.Decision+1000, s), blocks.ErrFalseEvidence)
		if age == "2" {
			oldest, err := n.blocks.StateAt(s.Height - 2)
			require.NoError(t, err)
			require.ErrorIs(t, propose(1, before.Epoch, after.Decision, oldest), blocks.ErrFalseEvidence)
		}
	}
}

// After a restore, one correct validator has signed further than the others. The faulty one is silent.
func TestChainGoesOnWithOneNilVoteAndOneSilentValidator(t *testing.T) {
	onBothShapes(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 4)
		c.base.Timeout = 100 * time.Millisecond
		c.base.CommitWait = time.Millisecond
		ahead := store.NewMemory()
		signer, err := blockstore.OpenSigner(ahead, testKey(0).Public(), "test", "", func(error) {})
		require.NoError(t, err)
		require.NoError(t, errorOf(signer.Claim(t.Context(), blocks.BlockID{Height: 1})))
		c.startOn(0, serveApp(t, &journal{}), ahead)
		c.start(1, &journal{})
		c.start(2, &journal{}).lightBlock(2)
	})
}

// The nil vote came in time for the application's verdict, and a correct validator's vote did not.
func TestProposerPrefersAHeaderToJudgedExtensions(t *testing.T) {
	ctx := t.Context()
	n := newCluster(t, tendermint.Protocol(), 4).start(4, &journal{})
	n.reach(0)
	a := n.newAdapter(ctx)
	payload := a.signedBlock(ctx, func(b *blocks.Block) { b.Extra = new(blocks.BlockExtra) })
	require.NoError(t, errorOf(a.Apply(ctx, consensus.Decided{Height: 1, Payload: payload})))
	s := a.view.Load(ctx)
	given := verdicts{}
	for i := range 4 {
		v := testVote(a.rules, i, s.LastID())
		v.Result.State = s.BlockDigest()
		if i == 0 {
			v.Signature = append(make([]byte, sign.SignatureBytes), blocks.NilMark)
		}
		if i < 3 {
			given[v.Key] = true
		}
		require.NoError(t, a.voting.addVotes(ctx, v))
	}
	a.voting.keepVerdicts(ctx, given, nil)
	votes, err := stm.Query(ctx, func(tx *stm.Tx) []blocks.Vote {
		votes, _ := a.lastVotes(tx, s)
		return votes
	})
	require.NoError(t, err)
	require.NoError(t, s.CheckLightQuorum(blocks.SignaturesOf(votes)))
}

// twoHeaders returns evidence against validator 0.
func twoHeaders(r *blocks.Rules, height, time int64) blocks.DoubleHeader {
	id := blocks.BlockID{Height: height, Time: time, Hash: [32]byte{1}, Payload: [32]byte{1}}
	first := testVote(r, 0, id)
	id.Hash[0]++
	return blocks.NewDoubleHeader(first.Key, first.SignedPrecommit(), testVote(r, 0, id).SignedPrecommit())
}

// While restored validators start one by one, a stale block outlasts its wait.
func TestBackdatedEraFramesNobody(t *testing.T) {
	a := idleAdapter(t, &journal{})
	s := a.view.Load(t.Context())
	const backdated, lost, restored = 1, 2, 3
	for _, at := range []int64{backdated, restored} {
		var err error
		s, err = s.AfterBlock(blocks.Block{Height: s.Height + 1, Time: at, Extra: &blocks.BlockExtra{Era: 1}}, new(comet.FinalizeBlockResponse))
		require.NoError(t, err)
		require.ErrorIs(t, a.evidence.verifyDoubleHeader(s, twoHeaders(a.rules, 2, lost)), blocks.ErrStaleEvidence)
	}
	require.NoError(t, a.evidence.verifyDoubleHeader(s, twoHeaders(a.rules, 2, restored)))
}

// The exported chain has decided block 8, which its application then refused to execute.
func TestExportedChainFramesNobody(t *testing.T) {
	n := unstarted(t, func(c *cluster) { c.editGenesis(`"initial_height":"1"`, `"initial_height":"8"`) })
	require.ErrorIs(t, n.evidence.verifyDoubleHeader(blocks.State{}, twoHeaders(n.rules, 8, 1)), blocks.ErrStaleEvidence)
	require.NoError(t, n.evidence.verifyDoubleHeader(blocks.State{}, twoHeaders(n.rules, 9, 1)))
}

func TestEvidenceOfHeadersOutlastsARestart(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	app, log := misbehaviorLog()
	n := c.start(0, app)
	n.reach(2)
	n.stop()
	require.NoError(t, n.evidence.accuse(t.Context(), twoHeaders(n.rules, 2, 1)))
	height := n.height()
	n = c.startOn(0, n.config.App, n.config.Store)
	n.reach(height + 6)
	require.Len(t, log, 1)
	require.Zero(t, countKeys(t, n.blocks, doubleHeaderKeys))
}

func TestEvidenceThatFitsNoBlockIsNotKept(t *testing.T) {
	var reported error
	n := unstarted(t, func(c *cluster) { c.base.Report = func(err error) { reported = err } })
	e := n.evidenceAgainst(0, 0, 1)
	e.Second = make([]byte, blocks.DoubleVoteBytesMax)
	n.evidence.keepDoubleVote(t.Context(), e)
	require.ErrorContains(t, reported, "limit is 1048576")
}

// filling has one snapshot, and fills the two blocks that prove it.
type filling struct{ journal }

func (*filling) PrepareProposal(_ context.Context, r *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error) {
	if r.Height != 5 && r.Height != 6 {
		return &comet.PrepareProposalResponse{}, nil
	}
	return &comet.PrepareProposalResponse{Txs: [][]byte{make([]byte, r.MaxTxBytes)}}, nil
}

func (f *filling) ListSnapshots(ctx context.Context, q *comet.ListSnapshotsRequest) (*comet.ListSnapshotsResponse, error) {
	r, err := f.journal.ListSnapshots(ctx, q)
	r.Snapshots = slices.DeleteFunc(r.Snapshots, func(s *comet.Snapshot) bool { return s.Height != 5 })
	return r, err
}

func TestStateSyncAtTheLargestBlock(t *testing.T) {
	long.SkipUnlessWide(t)
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.Timeout = 20 * time.Second
	c.editGenesis(`"max_bytes":"4194304"`, `"max_bytes":"-1"`)
	c.start(0, &filling{}).reach(8)
	c.base.StateSync = true
	joiner := c.start(1, &journal{})
	joiner.reach(8)

	s, err := joiner.syncerFromGenesis()
	require.NoError(t, err)
	at, err := joiner.blocks.StateAt(5)
	require.NoError(t, err)
	proof, err := s.ask(t.Context(), "node0", syncRequest{Kind: askStateProof, Number: 5})
	require.NoError(t, err)
	require.NoError(t, s.verifyState(at, proof))
}
