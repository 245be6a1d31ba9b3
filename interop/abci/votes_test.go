package abci

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/provoked"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestOversizeVotesAreRefused(t *testing.T) {
	n := unstarted(t)
	signer := signingAs(0, n.rules)
	verify := func(extensionBytes, hashBytes int) error {
		v := signer.newVote(blocks.BlockID{Height: 1, Extended: true})
		v.Extension = make([]byte, extensionBytes)
		v.ExtensionSignature = signer.signRaw(n.rules.ExtensionContent(v))
		v.Result.AppHash = make([]byte, hashBytes)
		v.Result.Signature = n.rules.Domain("result").Sign(testKey(0), v.ResultContent())
		return n.rules.VerifyVote(v)
	}
	require.NoError(t, verify(blocks.ExtensionBytesMax, blocks.ShownHashBytes))
	require.ErrorContains(t, verify(blocks.ExtensionBytesMax+1, 0), "an extension of 1048577 bytes")
	require.ErrorContains(t, verify(0, blocks.ShownHashBytes+1), "an app hash of 33 bytes")

	answer := func(votes ...blocks.Vote) error { return errorOf(n.voting.answerVotes(t.Context(), "peer", votes)) }
	require.NoError(t, answer(make([]blocks.Vote, gossipVotesMax)...))
	require.ErrorContains(t, answer(make([]blocks.Vote, gossipVotesMax+1)...), "1025 votes in one message")
	require.NoError(t, answer(blocks.Vote{Extension: make([]byte, gossipVotesMax*shortIDBytes)}))
	require.ErrorContains(t, answer(blocks.Vote{Extension: make([]byte, (gossipVotesMax+1)*shortIDBytes)}), "an offer of 8200 bytes")
}

// extender has extensions of a fixed size, and one answer to those of others.
type extender struct {
	journal
	bytes  int
	status comet.VerifyVoteExtensionStatus
	err    error
}

func (e *extender) ExtendVote(context.Context, *comet.ExtendVoteRequest) (*comet.ExtendVoteResponse, error) {
	return &comet.ExtendVoteResponse{VoteExtension: make([]byte, e.bytes)}, nil
}

func (e *extender) VerifyVoteExtension(context.Context, *comet.VerifyVoteExtensionRequest) (*comet.VerifyVoteExtensionResponse, error) {
	return &comet.VerifyVoteExtensionResponse{Status: e.status}, e.err
}

func TestFailureOverAnExtensionStopsTheBlock(t *testing.T) {
	ctx := t.Context()
	var reports reportLog
	apply := func(app *extender) error {
		c := newCluster(t, tendermint.Protocol(), 2)
		c.editGenesis(`"block":`, `"abci":{"vote_extensions_enable_height":"1"},"block":`)
		c.base.CommitWait = time.Nanosecond
		c.base.Report = reports.add
		a := c.attached(0, app, store.NewMemory()).caughtUp(t)
		s := a.view.Load(ctx)
		b, err := a.rules.NextBlock(s, a.signedBlock(ctx, nil))
		require.NoError(t, err)
		require.NoError(t, a.voting.addVotes(ctx, testVote(a.rules, 1, s.IDOf(b))))
		err = a.applyNext(ctx)
		require.Equal(t, err == nil, app.commits.Load() == 1)
		return err
	}
	require.NoError(t, apply(&extender{bytes: blocks.ExtensionBytesMax, status: comet.VERIFY_VOTE_EXTENSION_STATUS_ACCEPT}))
	require.NoError(t, reports.take())
	require.NoError(t, apply(&extender{status: comet.VERIFY_VOTE_EXTENSION_STATUS_REJECT}))
	rejection := reports.take()
	require.ErrorContains(t, rejection, "rejects the vote extension")
	require.ErrorAs(t, rejection, new(*provoked.Error), "each validator can cause one for each block")
	require.ErrorContains(t, apply(&extender{bytes: blocks.ExtensionBytesMax + 1}), "ExtendVote returned 1048577 bytes")
	require.ErrorContains(t, apply(&extender{}), "VerifyVoteExtension returned status UNKNOWN")
	require.ErrorContains(t, apply(&extender{err: errors.New("broken")}), "VerifyVoteExtension: ")
}

// linkedToPeer returns a node without tasks, and the network of a bare peer that it is connected to.
func linkedToPeer(t *testing.T) (*Node, *simnet.Node) {
	var peer *simnet.Node
	n := unstarted(t, func(c *cluster) {
		var err error
		peer, err = c.net.Join(t.Context(), "peer", simnet.NodeConfig{})
		require.NoError(t, err)
	})
	require.NoError(t, errorOf(n.config.Network.Connect(t.Context(), "peer")))
	return n, peer
}

func TestPeerMustAnswerEveryVote(t *testing.T) {
	ctx := t.Context()
	n, peer := linkedToPeer(t)
	require.NoError(t, n.voting.addVotes(ctx, testVote(n.rules, 0, blocks.BlockID{Height: 1})))
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() {
		if in, err := peer.Accept(ctx); err == nil {
			silent := func(context.Context, []blocks.Vote) ([]byte, error) { return nil, nil }
			_ = voteProtocol().Serve(ctx, p2p.Conn{Peer: in.Peer, Stream: in.Stream}, silent) // the sender judges it
		}
	})
	require.ErrorContains(t, n.voting.sendOwnVotes(ctx, "peer"), "0 answers to 1 votes")
}

// deserted has lost all peers, just after their streams were opened.
type deserted struct{ host.Network }

func (deserted) Connected(*stm.Tx) []p2p.PeerID { return nil }

func TestIdleSendersEndWithTheirConnection(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	n, peer := linkedToPeer(t)
	var resetting sync.WaitGroup
	t.Cleanup(resetting.Wait)
	resetting.Go(func() { // or each sender would wait for the peer to close its stream
		for in, err := peer.Accept(ctx); err == nil; in, err = peer.Accept(ctx) {
			in.Stream.Reset(p2p.CodeShutdown)
		}
	})
	n.config.Network = deserted{n.config.Network}
	require.ErrorIs(t, n.voting.sendOwnVotes(ctx, "peer"), p2p.ErrGone)
	require.ErrorIs(t, n.txRelay.sendTxs(ctx, "peer"), p2p.ErrGone)
	require.ErrorIs(t, n.evidence.sendEvidence(ctx, "peer"), p2p.ErrGone)
}
