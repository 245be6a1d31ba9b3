package abci

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/store"
)

// offeredBy runs a validator until it has a snapshot. It returns the syncer of an empty node with a protocol, and that snapshot.
func offeredBy(t *testing.T, p host.Protocol, st store.Store) (*syncer, *candidate) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.EmptyInterval = c.base.Interval
	source := c.start(0, &journal{})
	source.reach(7)
	c.base.Protocol = p
	s, err := c.attached(1, &journal{}, st).syncerFromGenesis()
	require.NoError(t, err)
	s.ask = func(ctx context.Context, _ p2p.PeerID, q syncRequest) ([]byte, error) {
		return source.syncServer.answerSync(ctx, q)
	}
	offered := s.survey(t.Context(), []p2p.PeerID{"node0"})
	require.NotEmpty(t, offered)
	return s, offered[len(offered)-1]
}

func answering(raw []byte) syncAsker {
	return func(context.Context, p2p.PeerID, syncRequest) ([]byte, error) { return raw, nil }
}

func TestStateSyncNeedsAProtocolWithProofs(t *testing.T) {
	p := tendermint.Protocol()
	p.VerifyDecision = nil
	s, offered := offeredBy(t, p, store.NewMemory())
	require.ErrorIs(t, s.install(t.Context(), offered, s.genesis.State), ErrUnsupported)
}

func TestStateSyncNeedsSomebodyToTrust(t *testing.T) {
	n := unstarted(t)
	require.ErrorContains(t, n.syncer.chooseTrust(blocks.State{}), "state sync needs Trust")
	require.NoError(t, n.syncer.chooseTrust(n.genesis.State))
}

func TestStateSyncAfterTheTrustPeriodNeedsTrust(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 1)
	founded := regexp.MustCompile(`"genesis_time":"[^"]*"`).FindString(string(c.base.Genesis))
	c.editGenesis(founded, fmt.Sprintf(`"genesis_time":%q`, time.Now().Add(-8*24*time.Hour).UTC().Format(time.RFC3339)))
	source := c.start(0, &journal{})
	source.reach(7)
	follower := c.start(1, &journal{})
	follower.reach(2)
	follower.stop()
	restores := func(i int, st store.Store) error {
		app := &journal{}
		n := c.startOn(i, serveApp(t, app), st)
		defer n.stop()
		err := n.await(func(Status) bool { return true })
		require.Equal(t, err == nil, app.restored.Load() > 0)
		return err
	}

	c.base.StateSync = true
	late := restores(2, store.NewMemory())
	require.ErrorIs(t, late, ErrConfig)
	require.ErrorContains(t, late, "is 168h0m0s; state sync needs Trust (--trust)")
	require.NoError(t, restores(1, follower.config.Store), "its last block is recent")

	c.base.TrustPeriod = 9 * 24 * time.Hour
	require.NoError(t, restores(3, store.NewMemory()))

	c.base.TrustPeriod, c.base.Trust = 0, []sign.PublicKey{testKey(0).Public()}
	require.NoError(t, restores(4, store.NewMemory()))
}

func TestAlteredProofOfAStateIsRefused(t *testing.T) {
	ctx := t.Context()
	s, offered := offeredBy(t, tendermint.Protocol(), store.NewMemory())
	var reports reportLog
	s.config.Report = reports.add
	at := offered.State
	raw, err := s.ask(ctx, "node0", syncRequest{Kind: askStateProof, Number: uint64(at.Height)})
	require.NoError(t, err)
	var valid stateProof
	require.NoError(t, chain.Unmarshal(raw, &valid))
	refusal := func(at blocks.State, proof stateProof) error {
		s.ask = answering(blocks.Encode(proof))
		proven := s.proves(ctx, "node0", at)
		err := reports.take()
		require.Equal(t, proven, err == nil)
		return err
	}
	require.NoError(t, refusal(at, valid))
	require.ErrorContains(t, refusal(at, stateProof{Payload: blocks.Encode(blocks.Block{}), Signatures: valid.Signatures}), "another state")
	require.ErrorContains(t, refusal(at, stateProof{Payload: valid.Payload, Signatures: slices.Repeat(valid.Signatures, 2)}), "2 entries for 1")
	other := at
	other.Epoch++ // no header covers it
	require.ErrorContains(t, refusal(other, valid), "another state")
	at.Reported = []blocks.Offence{{Height: 1}} // no digest covers these
	require.ErrorContains(t, refusal(at, valid), "another state")
}

func TestEmptyOrPaddedHistoryIsRefused(t *testing.T) {
	ctx := t.Context()
	var reports reportLog
	s := unstarted(t, func(c *cluster) { c.base.Report = reports.add }).syncer
	history := changingHistory(t, 2)
	fetch := func(answers ...[]byte) error {
		offered := new(candidate)
		byPeer := map[p2p.PeerID][]byte{}
		for i, raw := range answers {
			peer := p2p.PeerID(fmt.Sprint("peer", i))
			offered.sources = append(offered.sources, source{peer: peer})
			byPeer[peer] = raw
		}
		offered.proven = true
		clear(s.spent)
		s.ask = func(_ context.Context, peer p2p.PeerID, _ syncRequest) ([]byte, error) { return byPeer[peer], nil }
		return errorOf(s.fetchEpochPage(ctx, offered, 0, history[1]))
	}
	page := func(changes ...blocks.EpochChange) []byte { return blocks.Encode(changes) }
	change, forged := history[0].ChangeFrom(history[1].Validators), history[1].ChangeFrom(history[1].Validators)
	require.NoError(t, fetch(page(change)))
	require.ErrorIs(t, fetch(page()), ErrSnapshot)
	require.ErrorIs(t, fetch(page(forged), []byte("garbage")), ErrSnapshot)
	require.ErrorContains(t, reports.take(), "no validator sets in 7 bytes")
	require.NoError(t, fetch(page(forged), page(change)), "the next peer is asked")

	change.Updates = append(change.Updates, make([]blocks.Validator, 2*consensus.MembersMax)...) // they remove nobody
	require.ErrorContains(t, errorOf(verifyEpochChanges(page(change), history[1])), "updates, limit is")

	for _, raw := range [][]byte{blocks.Encode([]blocks.DatedBlock{}), []byte("garbage")} {
		require.ErrorContains(t, errorOf(datesBefore(blocks.DatedBlock{}, raw)), "no dates")
	}
}

// restorer gives fixed answers to a snapshot, and then reports a height.
type restorer struct {
	baseApp
	offer  comet.OfferSnapshotResult
	chunk  comet.ApplySnapshotChunkResult
	height int64
	chunks int
}

func (r *restorer) OfferSnapshot(context.Context, *comet.OfferSnapshotRequest) (*comet.OfferSnapshotResponse, error) {
	return &comet.OfferSnapshotResponse{Result: r.offer}, nil
}

func (r *restorer) ApplySnapshotChunk(context.Context, *comet.ApplySnapshotChunkRequest) (*comet.ApplySnapshotChunkResponse, error) {
	r.chunks++
	if r.chunks > attemptsMax {
		return nil, errors.New("too many attempts")
	}
	return &comet.ApplySnapshotChunkResponse{Result: r.chunk}, nil
}

func (r *restorer) Info(context.Context, *comet.InfoRequest) (*comet.InfoResponse, error) {
	return &comet.InfoResponse{LastBlockHeight: r.height}, nil
}

// ErrSnapshot lets the node try another snapshot, and ErrApplication stops it.
func TestApplicationsRefusalOfASnapshotIsHeeded(t *testing.T) {
	const offerTaken, chunkTaken = comet.OFFER_SNAPSHOT_RESULT_ACCEPT, comet.APPLY_SNAPSHOT_CHUNK_RESULT_ACCEPT
	for _, test := range []struct {
		app  restorer
		want error
	}{
		{restorer{offer: offerTaken, chunk: chunkTaken, height: 5}, nil},
		{restorer{offer: offerTaken, chunk: chunkTaken, height: 4}, ErrApplication},
		{restorer{offer: comet.OFFER_SNAPSHOT_RESULT_UNKNOWN, chunk: chunkTaken, height: 5}, ErrApplication},
		{restorer{offer: comet.OFFER_SNAPSHOT_RESULT_ABORT, chunk: chunkTaken, height: 5}, ErrApplication},
		{restorer{offer: comet.OFFER_SNAPSHOT_RESULT_REJECT, chunk: chunkTaken, height: 5}, ErrSnapshot},
		{restorer{offer: offerTaken, chunk: comet.APPLY_SNAPSHOT_CHUNK_RESULT_RETRY, height: 5}, ErrSnapshot},
		{restorer{offer: offerTaken, chunk: comet.APPLY_SNAPSHOT_CHUNK_RESULT_REJECT_SNAPSHOT, height: 5}, ErrSnapshot},
		{restorer{offer: offerTaken, chunk: comet.APPLY_SNAPSHOT_CHUNK_RESULT_ABORT, height: 5}, ErrApplication},
	} {
		app := test.app
		s := newCluster(t, tendermint.Protocol(), 1).attached(1, &app, store.NewMemory()).syncer
		s.ask = answering([]byte("chunk"))
		offered := &candidate{snapshot: snapshot{State: blocks.State{Height: 5}, Chunks: 1}, sources: []source{{peer: "peer"}}, proven: true}
		require.ErrorIs(t, s.restore(t.Context(), offered), test.want, "%+v", test.app)
	}
}

func TestApplicationIsAskedOnlyForListedChunks(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 1).attached(0, &journal{state: make([]byte, 5*sha256.Size)}, store.NewMemory())
	require.NoError(t, errorOf(n.syncServer.loadChunk(syncRequest{Number: 5, Format: 1})))
	for _, q := range []syncRequest{{Number: 4, Format: 1}, {Number: 5, Format: 2}, {Number: 5, Format: 1, Chunk: journalChunks}} {
		require.ErrorContains(t, errorOf(n.syncServer.loadChunk(q)), "no chunk")
	}
}
