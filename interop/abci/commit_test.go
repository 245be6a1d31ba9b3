package abci

import (
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	cometpb "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/p2p"
)

// onBothShapes runs a test on a sequential and on a pipelined protocol.
func onBothShapes(t *testing.T, test func(*testing.T, host.Protocol)) {
	for name, p := range map[string]host.Protocol{"tendermint": tendermint.Protocol(), "jolteon": jolteon.BroadcastVotes.Protocol()} {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t, p) })
	}
}

func indexOf(address []byte) (i int) {
	for !slices.Equal(blocks.AddressOf(testKey(i).Public()), address) {
		i++
	}
	return i
}

// signersLog records whom an application sees as the signers of each block.
type signersLog struct{ sync.Map }

func (l *signersLog) record(q *comet.FinalizeBlockRequest, _ *comet.FinalizeBlockResponse) {
	var signers []int
	for _, v := range q.DecidedLastCommit.Votes {
		if v.BlockIdFlag == typespb.BlockIDFlagCommit {
			signers = append(signers, indexOf(v.Validator.Address))
		}
	}
	slices.Sort(signers)
	l.Store(q.Height-1, signers)
}

func (l *signersLog) of(height int64) []int { v, _ := l.Load(height); return v.([]int) }

// distant delays what a node sends on the streams that it opens.
type distant struct{ host.Network }

type distantStream struct{ p2p.Stream }

func (d distant) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	s, err := d.Network.Open(ctx, peer, protocol)
	return distantStream{s}, err
}

func (s distantStream) Write(p []byte) (int, error) {
	time.Sleep(200 * time.Millisecond)
	return s.Stream.Write(p)
}

func TestDistantValidatorSignsEveryBlock(t *testing.T) {
	onEveryProtocol(t, func(t *testing.T, p host.Protocol) {
		c, log := newCluster(t, p, 4), new(signersLog)
		c.base.CommitWait = patience
		n := c.start(0, &journal{onFinalize: log.record})
		c.start(1, &journal{})
		c.start(2, &journal{})
		c.wrap = func(n host.Network) host.Network { return distant{n} }
		c.start(3, &journal{})
		n.reach(7)
		for height := int64(1); height < 7; height++ {
			require.Equal(t, []int{0, 1, 2, 3}, log.of(height), "block %d", height)
		}
	})
}

func TestOnlyValidatorsThatKeepUpAreAwaited(t *testing.T) {
	vt := &voting{config: &Config{CommitWait: 100}, genesis: new(blocks.Genesis)}
	key := testKey(0).Public()
	for newest, want := range map[blocks.BlockID]bool{
		{}: false, {Height: 9, Time: 1}: true, {Height: 5, Time: 901}: true, {Height: 8, Time: 900}: false,
		{Height: 10, Time: 1000}: false, {Height: 99, Time: 999}: false, {Height: 5, Time: 9999}: false,
	} {
		require.Equal(t, want, vt.awaitsVote(blocks.VoteSet{key: {Block: newest}}, blocks.Validators{{Key: key}}, blocks.BlockID{Height: 10, Time: 1000}), newest)
	}
}

// Validator 3 is down. The application learns that from the switch on, and replays across it.
func TestOldChainSwitchesByItself(t *testing.T) {
	onBothShapes(t, func(t *testing.T, p host.Protocol) {
		c, log := newCluster(t, p, 4), new(signersLog)
		c.base.Versions.Ceiling = new(uint32(0))
		nodes := []*testNode{c.start(0, &journal{}), c.start(1, &journal{}), c.start(2, &journal{})}
		nodes[0].reach(2)
		for ready, want := range [][]int{{0, 1, 2, 3}, {0, 1, 2}} {
			if ready > 0 {
				c.base.Versions = host.VersionConfig{}
			}
			for i, n := range nodes {
				n.stop()
				nodes[i] = c.startOn(i, serveApp(t, &journal{onFinalize: log.record}), n.config.Store)
			}
			n := nodes[0]
			n.reach(2)
			for range 20 {
				n.reach(n.height() + 2)
				if int(n.view.Load(t.Context()).Version) >= ready {
					break
				}
			}
			require.Equal(t, want, log.of(n.height()-1))
		}
	})
}

func TestVersion0KeepsItsBytes(t *testing.T) {
	zero := "5820" + strings.Repeat("00", 32)
	require.Equal(t, "860102"+zero+zero+"8040", fmt.Sprintf("%x", blocks.Encode(blocks.Block{Height: 1, Time: 2})))
	require.Equal(t, "8f010200"+zero+"4040408080800000"+zero+"8080", fmt.Sprintf("%x", blocks.Encode(blocks.State{Decision: 1, Height: 2})))
	withNulls, err := hex.DecodeString("880102" + zero + zero + "8040f6f6")
	require.NoError(t, err)
	require.ErrorIs(t, errorOf(blocks.DecodeBlock(withNulls)), chain.ErrEncoding, "a block has one encoding")
}

// signingAs returns a part of a node that can only sign.
func signingAs(i int, r *blocks.Rules) *voting {
	return &voting{config: &Config{Key: testKey(i)}, rules: r}
}

func testVote(r *blocks.Rules, i int, id blocks.BlockID) blocks.Vote {
	return signingAs(i, r).newVote(id)
}

// signedBlock returns a next block whose commit all validators have signed.
func (a *adapter) signedBlock(ctx context.Context, edit func(*blocks.Block), txs ...string) []byte {
	s := a.view.Load(ctx)
	var votes []blocks.Vote
	for _, v := range s.Last {
		votes = append(votes, testVote(a.rules, indexOf(blocks.AddressOf(v.Key)), s.LastID()))
	}
	return a.testBlock(ctx, func(b *blocks.Block) {
		b.Commit = s.NewCommit(votes)
		if edit != nil {
			edit(b)
		}
	}, txs...)
}

func TestFalseCommitsAndVotesAreRefused(t *testing.T) {
	a, ctx := idleAdapter(t, &journal{}), t.Context()
	require.NoError(t, errorOf(a.Apply(ctx, consensus.Decided{Height: 1, Payload: a.signedBlock(ctx, nil)})))
	require.NoError(t, a.Validate(ctx, 2, a.signedBlock(ctx, nil)))
	for cause, edit := range map[string]func(*blocks.Block){
		"no last commit":            func(b *blocks.Block) { b.Commit = nil },
		"builds on app hash BAD0":   func(b *blocks.Block) { b.Commit.AppHash = []byte{0xBA, 0xD0} },
		"other transaction results": func(b *blocks.Block) { b.Commit.State[0]++ },
		"2 entries for 3":           func(b *blocks.Block) { b.Commit.Signatures = b.Commit.Signatures[1:] },
		"power 20 of 30, want 21":   func(b *blocks.Block) { b.Commit.Signatures[0] = nil },
		"signature":                 func(b *blocks.Block) { b.Commit.Signatures[0] = b.Commit.Signatures[1] },
	} {
		require.ErrorContains(t, a.Validate(ctx, 2, a.signedBlock(ctx, edit)), cause)
	}
	for cause, edit := range map[string]func(*blocks.Vote){
		"signature":         func(v *blocks.Vote) { v.Block.Height++ },
		"sign: ":            func(v *blocks.Vote) { v.Result.State[0]++ },
		"does not announce": func(v *blocks.Vote) { v.Extension = []byte{1} },
		"the extension":     func(v *blocks.Vote) { *v = testVote(a.rules, 0, blocks.BlockID{Height: 2, Extended: true}) },
	} {
		v := testVote(a.rules, 0, blocks.BlockID{Height: 2})
		edit(&v)
		require.ErrorContains(t, errorOf(a.voting.receiveVotes(ctx, "peer", []blocks.Vote{v})), cause)
	}
	answers, err := a.voting.receiveVotes(ctx, "peer", []blocks.Vote{testVote(a.rules, 9, blocks.BlockID{Height: 2})})
	require.NoError(t, err)
	require.Equal(t, []byte{voteEarly}, answers)
	require.Empty(t, a.voting.votes.Load(ctx))

	first := testVote(a.rules, 0, blocks.BlockID{Height: 2, Extended: true})
	second := first
	second.Extension, second.Result.Signed = []byte("unverified"), 1
	require.NoError(t, a.voting.addVotes(ctx, first, second))
	require.Empty(t, a.voting.votes.Load(ctx)[first.Key].Extension)
}

// oracle extends its votes from block 2 on, rejects those of validator 3, and checks what it is given
// as the Cosmos SDK does.
type oracle struct {
	journal
	t        *testing.T
	index    int
	proposed *signersLog
}

func extensionOf(index int, height int64) []byte {
	return fmt.Appendf(nil, "%d %*d", index, relayBytesMax, height)
}

func (o *oracle) ExtendVote(_ context.Context, r *comet.ExtendVoteRequest) (*comet.ExtendVoteResponse, error) {
	assert.GreaterOrEqual(o.t, r.Height, int64(2))
	return &comet.ExtendVoteResponse{VoteExtension: extensionOf(o.index, r.Height)}, o.expect(r.Height)
}

func (o *oracle) VerifyVoteExtension(_ context.Context, r *comet.VerifyVoteExtensionRequest) (*comet.VerifyVoteExtensionResponse, error) {
	status := comet.VERIFY_VOTE_EXTENSION_STATUS_ACCEPT
	if r.VoteExtension[0] == '3' {
		status = comet.VERIFY_VOTE_EXTENSION_STATUS_REJECT
	}
	return &comet.VerifyVoteExtensionResponse{Status: status}, o.expect(r.Height)
}

func (o *oracle) PrepareProposal(ctx context.Context, r *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error) {
	var signers []int
	for _, v := range r.LocalLastCommit.Votes {
		i := indexOf(v.Validator.Address)
		if r.Height <= 2 || v.BlockIdFlag != typespb.BlockIDFlagCommit {
			assert.Empty(o.t, v.ExtensionSignature)
			continue
		}
		content := types.VoteExtensionSignBytes("test", &cometpb.Vote{Height: r.Height - 1, Round: r.LocalLastCommit.Round, Extension: v.VoteExtension})
		assert.True(o.t, ed25519.Verify(update(i, 0).PubKeyBytes, content, v.ExtensionSignature))
		assert.Equal(o.t, extensionOf(i, r.Height-1), v.VoteExtension)
		signers = append(signers, i)
	}
	slices.Sort(signers)
	if r.Height > 2 && o.index != 3 {
		o.proposed.Store(r.Height, signers)
	}
	return o.journal.PrepareProposal(ctx, r)
}

// The validators are connected only through a full node.
func TestVoteExtensions(t *testing.T) {
	t.Parallel()
	c, proposed := newCluster(t, tendermint.Protocol(), 4), new(signersLog)
	c.editGenesis(`"block":`, `"abci":{"vote_extensions_enable_height":"2"},"block":`)
	c.base.Peers, c.base.CommitWait, c.base.Timeout = []string{"node4"}, patience, 2*time.Second
	var nodes []*testNode
	for i := range 5 {
		nodes = append(nodes, c.start(i, &oracle{t: t, index: i, proposed: proposed}))
	}
	nodes[0].reach(7)
	count := 0
	for _, signers := range proposed.Range {
		require.Equal(t, []int{0, 1, 2}, signers)
		count++
	}
	require.Positive(t, count)

	for _, n := range nodes { // only the stores keep the last extensions
		n.stop()
	}
	c.base.CommitWait = 0
	for i, n := range nodes {
		nodes[i] = c.startOn(i, n.config.App, n.config.Store)
	}
	nodes[0].include("after the restart")
}

func TestVoteExtensionsBeginOnlyInTheFuture(t *testing.T) {
	s := idleAdapter(t, &journal{}).view.Load(t.Context())
	enable := func(s blocks.State, at, from int64) (blocks.State, error) {
		params := new(typespb.ConsensusParams)
		//lint:ignore SA1019 ABCI 2.0 applications use this section
		params.Abci = &typespb.ABCIParams{VoteExtensionsEnableHeight: from}
		return s.AfterBlock(blocks.Block{Height: at}, &comet.FinalizeBlockResponse{ConsensusParamUpdates: params})
	}
	require.ErrorIs(t, errorOf(enable(s, 5, 5)), ErrApplication)
	s, err := enable(s, 5, 6)
	require.NoError(t, err)
	require.True(t, s.ExtendsVotes(6))
	require.ErrorContains(t, errorOf(enable(s, 6, 0)), "changes from 6 to 0")
}

// copier makes a transaction of each extension, whatever the room.
type copier struct {
	baseApp
	extension []byte
}

func (c *copier) ExtendVote(context.Context, *comet.ExtendVoteRequest) (*comet.ExtendVoteResponse, error) {
	return &comet.ExtendVoteResponse{VoteExtension: c.extension}, nil
}

func (*copier) PrepareProposal(_ context.Context, r *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error) {
	for _, v := range r.LocalLastCommit.Votes {
		if len(v.VoteExtension) > 0 {
			r.Txs = append(r.Txs, make([]byte, int64(len(v.VoteExtension))*r.MaxTxBytes/1000)) // 1,000 bytes fill a block
		}
	}
	return &comet.PrepareProposalResponse{Txs: r.Txs}, nil
}

func TestLongExtensionStopsNoProposer(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 4)
	c.editGenesis(`"block":`, `"abci":{"vote_extensions_enable_height":"2"},"block":`)
	c.base.CommitWait = patience
	var nodes []*testNode
	for i, size := range []int{1, 1000, 1, 1} {
		nodes = append(nodes, c.start(i, &copier{extension: make([]byte, size)}))
	}
	nodes[0].reach(6)
}
