package abci

import (
	"context"
	"errors"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// visitor connects a bare peer to node0, and returns a function that opens streams.
func (c *cluster) visitor(id p2p.PeerID) func(protocol string) p2p.Conn {
	network, err := c.net.Join(c.Context(), id, simnet.NodeConfig{})
	require.NoError(c, err)
	peer, err := network.Connect(c.Context(), "node0")
	require.NoError(c, err)
	return func(protocol string) p2p.Conn {
		stream, err := network.Open(c.Context(), peer, protocol)
		require.NoError(c, err)
		return p2p.Conn{Peer: peer, Stream: stream}
	}
}

func TestMisbehavingPublicPeerIsBanned(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c := newCluster(t, tendermint.Protocol(), 2)
	n := c.start(0, &journal{})
	n.reach(0)
	forged := vote{Key: testKey(0).Public(), Signature: make([]byte, 64)}
	forged.Block.Height = 99
	for _, id := range []p2p.PeerID{"node1", "forger"} {
		_, err := voteProtocol().Start(ctx, c.visitor(id)(voteProtocol().Protocol().ID())).Ask([]vote{forged})
		require.Error(t, err)
	}
	_, err := gossipProtocol().Start(ctx, c.visitor("flooder")(gossipProtocol().Protocol().ID())).Ask(make([][]byte, gossipTxsMax+1))
	require.Error(t, err)
	_, err = c.visitor("garbler")(syncProtocol().Protocol().ID()).Stream.Write([]byte(strings.Repeat("\xff", 99)))
	require.NoError(t, err)
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(n.conduct.scores.Total(tx) == 4 && n.conduct.admits(tx, "node1"))
		tx.Check(slices.Equal(n.config.Network.Connected(tx), []p2p.PeerID{"node1"}))
		return nil
	}))
}

func TestSessionsAreBoundedAndAccounted(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.PublicUploadBytesPerSecond = 1 << 20
	n := c.start(0, &journal{})
	c.start(1, &journal{}).include("under a cap")
	open := c.visitor("greedy")
	for i := range sessionsMax + 1 {
		_, err := gossipProtocol().Start(t.Context(), open(gossipProtocol().Protocol().ID())).Ask(nil)
		require.Equal(t, i < sessionsMax, err == nil, "session %d: %v", i, err)
	}
	sessions, err := stm.Query(t.Context(), n.conduct.accounts.Sessions)
	require.NoError(t, err)
	for _, name := range []string{"abci-txs", "consensus-votes"} {
		require.True(t, slices.ContainsFunc(sessions, func(u account.Usage) bool { return !u.Ours && strings.Contains(u.Protocol, name) }), name)
	}
}

func TestUnsentAnswersAreBounded(t *testing.T) {
	ctx := t.Context()
	n := newCluster(t, tendermint.Protocol(), 1).start(0, &journal{})
	height := n.include(strings.Repeat("x", smallAnswerBytes))
	stalled, sent := n.rpcServer.answers.begin(ctx)
	require.NoError(t, n.rpcServer.answers.charge(stalled, unsentBytesMax))
	_, err := n.rpc.Block(ctx, &height)
	require.ErrorContains(t, err, "answers wait for their clients")
	_, err = n.rpc.Header(ctx, &height)
	require.NoError(t, err)
	sent()
	_, err = n.rpc.Block(ctx, &height)
	require.NoError(t, err)
	n.stop()
	require.Zero(t, n.rpcServer.answers.unsent)
}

func TestEssentialPeerSkipsTheQueueOfPublicOnes(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 2).start(0, &journal{})
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		tx.Check(n.replica.Get(tx) != nil && n.links.router.Essential(tx, "node1") && n.pool.publicQueue.TryAcquire(tx, 1))
		return nil
	}))
	_, err := n.txRelay.receiveTxs(t.Context(), "node1", [][]byte{{1}})
	require.NoError(t, err)
	soon, cancel := context.WithTimeout(t.Context(), retryPause)
	defer cancel()
	_, err = n.txRelay.receiveTxs(soon, "public", [][]byte{{2}})
	require.ErrorIs(t, err, context.DeadlineExceeded)
}

func TestPeersSkipTheQueueOfClients(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 1).start(0, &journal{})
	n.reach(0)
	require.NoError(t, n.pool.clientQueue.Acquire(t.Context(), clientPlaces))
	require.NoError(t, errorOf(n.txRelay.receiveTxs(t.Context(), "node1", [][]byte{{1}})))
	for _, route := range []string{"check_tx", "broadcast_tx_sync"} {
		soon, cancel := context.WithTimeout(t.Context(), retryPause)
		answer := httptest.NewRecorder()
		n.Handler().ServeHTTP(answer, httptest.NewRequestWithContext(soon, "GET", "/"+route+"?tx=0x02", nil))
		cancel()
		require.Contains(t, answer.Body.String(), "deadline exceeded", route)
	}
}

func TestLargeEventWaitsForRoom(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 1).start(0, &journal{})
	socket := n.subscribe("tm.event='Tx'")
	require.NoError(t, n.rpcServer.answers.events.Acquire(t.Context(), eventBytesMax))
	n.include("small")
	socket.event()
	n.reach(n.include(strings.Repeat("x", smallAnswerBytes)) + 3)
	require.Equal(t, "{}", socket.call("subscribe", "tm.event='ValidatorSetUpdates'"), "the event comes later")
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		n.rpcServer.answers.events.Release(tx, eventBytesMax)
		return nil
	}))
	require.Greater(t, len(socket.next()), smallAnswerBytes)
}

// fullNetwork has the optional methods of a libp2p.Network.
type fullNetwork struct {
	host.Network
	needed *stm.Var[[]p2p.PeerID]
}

func (n fullNetwork) RetainFor(_ string, needed, _ []p2p.PeerID) {
	set(context.Background(), n.needed, needed)
}
func (fullNetwork) LimitReached(*stm.Tx) error { return errors.New("no place is free") }

func TestPlacesAreReservedAndRefusalsReported(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	needed := stm.NewVar[[]p2p.PeerID](nil)
	c := newCluster(t, tendermint.Protocol(), 2)
	c.wrap = func(inner host.Network) host.Network { return fullNetwork{inner, needed} }
	n := c.start(0, &journal{})
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		_, warns := n.Health().Get(tx, health.PeerLimit)
		tx.Check(warns && slices.Contains(needed.Get(tx), "node1"))
		return nil
	}))
}
