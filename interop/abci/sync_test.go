package abci

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/interop/abci/internal/provoked"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/store"
)

func countKeys(t *testing.T, st store.Store, prefix string) (count int) {
	for _, err := range st.Scan([]byte(prefix), blockstore.KeyOf(prefix, ^uint64(0))) {
		require.NoError(t, err)
		count++
	}
	return count
}

func TestJoinBySnapshotAndBecomeValidator(t *testing.T) {
	for name, p := range map[string]host.Protocol{"tendermint": tendermint.Protocol(), "jolteon": jolteon.BroadcastVotes.Protocol()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, p, 1)
			first := c.start(0, &journal{})
			first.include("power 0 11")
			first.reach(first.include("power 0 12") + 6)

			c.base.StateSync = true
			app := &journal{}
			joiner := c.start(1, app)
			first.reach(joiner.include("power 1 12") + 4) // no quorum without the joiner
			require.Positive(t, app.restored.Load())
			require.ErrorContains(t, errorOf(joiner.rpc.Block(t.Context(), new(int64(1)))), "not found")

			joiner.stop() // its application loses everything
			c.startOn(1, serveApp(t, &journal{}), joiner.config.Store).include("after the second restore")
		})
	}
}

func TestPruning(t *testing.T) {
	t.Parallel()
	c := newCluster(t, jolteon.BroadcastVotes.Protocol(), 1)
	c.base.Retain = 4
	n := c.start(0, &journal{})
	n.reach(n.include("pruned") + 12)
	n.stop()
	require.Zero(t, countKeys(t, n.blocks, "abci/tx/")+countKeys(t, n.blocks, "abci/result/"))
	require.LessOrEqual(t, countKeys(t, n.blocks, blockstore.StateKeys), c.base.Retain+2)
	require.Less(t, countKeys(t, n.blocks, blockstore.PayloadKeys), int(n.view.Load(t.Context()).Decision)-6)
	require.ErrorContains(t, c.startOn(0, serveApp(t, &journal{}), n.config.Store).failure(), "use state sync")
	c.startOn(0, n.config.App, n.config.Store).reach(n.height() + 2)

	c = newCluster(t, tendermint.Protocol(), 1)
	c.base.Retain = 1
	n = c.start(0, &journal{retainHeight: 3})
	n.reach(8)
	require.Error(t, errorOf(n.rpc.Block(t.Context(), new(int64(2)))))
	require.NoError(t, errorOf(n.rpc.Block(t.Context(), new(int64(3)))))
}

func TestForgedSnapshotPartsChangeNothing(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, tendermint.Protocol(), 3), t.Context()
	peers, nodes := []p2p.PeerID{"node0", "node1", "node2"}, map[p2p.PeerID]*testNode{}
	for i, peer := range peers {
		nodes[peer] = c.start(i, &journal{})
	}
	changed := nodes["node0"].include("power 0 11")
	for _, n := range nodes {
		n.reach(changed + 6)
	}
	for cause, forged := range map[string]uint8{"chunk 0": askChunk, "proof": askDecision, "validator history": askEpochChanges} {
		alone, app := newCluster(t, c.base.Protocol, 0), &journal{}
		var reports error
		alone.base.Genesis, alone.base.Timeout, alone.base.Report = c.base.Genesis, patience, func(err error) { reports = errors.Join(reports, err) }
		n := alone.start(3, app)
		n.reach(0)
		s, err := n.syncerFromGenesis()
		require.NoError(t, err)
		s.ask = func(ctx context.Context, peer p2p.PeerID, q syncRequest) ([]byte, error) {
			if peer == "impostor" {
				peer = "node1"
			}
			raw, err := nodes[peer].syncServer.answerSync(ctx, q)
			raw = bytes.Clone(raw)
			if err == nil && q.Kind == forged && peer != "node2" {
				raw[len(raw)-1]++
			}
			return raw, err
		}
		require.Empty(t, s.survey(ctx, []p2p.PeerID{"node0", "node0", "impostor"}))
		require.ErrorContains(t, reports, "from impostor: forged offer")
		require.ErrorAs(t, reports, new(*provoked.Error), "a stranger can repeat it in each survey")

		offered := s.survey(ctx, peers[:2])[0]
		require.ErrorIs(t, s.install(ctx, offered, n.genesis.State), ErrSnapshot)
		require.ErrorContains(t, reports, "from node0: "+cause)
		epochs := 1
		if forged == askChunk { // the verified history stays for the next attempt
			epochs = int(offered.State.Epoch) + 1
		}
		require.Equal(t, []int{1, epochs, 0}, []int{countKeys(t, n.blocks, blockstore.StateKeys), countKeys(t, n.blocks, blockstore.EpochKeys) + countKeys(t, n.blocks, "abci/change/"), int(app.restored.Load())})

		nodes["node2"].reach(offered.State.Height + 1)
		offered.sources = append(offered.sources, source{"node2", testKey(2).Public()})
		require.NoError(t, s.install(ctx, offered, n.genesis.State))
		require.Equal(t, offered.State.Height, app.restored.Load())
	}
}

func TestStateSyncNeedsTheWitnessWeight(t *testing.T) {
	p := tendermint.Protocol()
	needed := func(total int64) int64 {
		return (&syncer{rules: blocks.NewRules(nil, p), trusted: blocks.Validators{{Power: total}}}).needed()
	}
	for total := range int64(20) {
		require.Equal(t, total/3+1, needed(total))
	}
	p.Traits.Witness = func(total consensus.Weight) consensus.Weight { return (total-1)/5 + 1 }
	require.EqualValues(t, 3, needed(11))
	p.Traits.Witness = consensus.Majority
	require.EqualValues(t, 6, needed(10))
	require.EqualValues(t, 1, needed(1))
}

func TestStateSyncBehindASentry(t *testing.T) {
	onBothShapes(t, func(t *testing.T, p host.Protocol) {
		c, ctx := newCluster(t, p, 2), t.Context()
		c.base.Peers = []string{"node2"}
		c.start(0, &journal{})
		c.start(1, &journal{})
		sentry := c.start(2, &journal{})
		sentry.reach(7)
		c.base.StateSync = true
		app := &journal{}
		c.start(3, app).include("through the sentry")
		require.Positive(t, app.restored.Load())

		s, err := sentry.syncerFromGenesis()
		require.NoError(t, err)
		require.Empty(t, s.surveyProven(ctx, []p2p.PeerID{"node0"}), "it is not among the configured peers")
		at, err := sentry.blocks.StateAt(5)
		require.NoError(t, err)
		require.NoError(t, s.verifyState(at, sentry.syncServer.proveState(5)))
		at.AppHash, at.Validators = []byte{0xBA, 0xD0}, blocks.Validators{{Key: testKey(2).Public(), Power: 100}}
		require.ErrorContains(t, s.verifyState(at, sentry.syncServer.proveState(5)), "another state")
		forged, err := blocks.DecodeBlock(blocks.Encode(blocks.Block{Height: 6, Commit: at.NewCommit(nil)}))
		require.NoError(t, err)
		proof := stateProof{Payload: blocks.Encode(forged), Signatures: [][]byte{sentry.voting.newVote(at.IDOf(forged)).Signature}}
		require.ErrorContains(t, s.verifyState(at, blocks.Encode(proof)), "signed by power 0 of 20")
	})
}
