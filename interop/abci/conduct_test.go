package abci

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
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
	forged := blocks.Vote{Key: testKey(0).Public(), Signature: make([]byte, 64)}
	forged.Block.Height = 99
	for _, id := range []p2p.PeerID{"node1", "forger"} {
		_, err := voteProtocol().Start(ctx, c.visitor(id)(voteProtocol().Protocol().ID())).Ask([]blocks.Vote{forged})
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

// The pool chooses a peer's queue by these.
func TestPoolLearnsTheSenderAndItsClass(t *testing.T) {
	ctx := t.Context()
	n := newCluster(t, tendermint.Protocol(), 2).start(0, &journal{})
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(n.replica.Get(tx) != nil && n.links.router.Essential(tx, "node1"))
		return nil
	}))
	require.Equal(t, trust.Trusted, n.links.classOf(ctx, "node1"))
	require.Equal(t, trust.Public, n.links.classOf(ctx, "public"))
	require.NoError(t, errorOf(n.txRelay.receiveTxs(ctx, "node1", [][]byte{{1}})))
	require.EqualValues(t, "node1", n.pool.Load(ctx)[0].From)
}

// fullNetwork has the optional methods of a libp2p.Network.
type fullNetwork struct {
	host.Network
	needed *stm.Var[[]p2p.PeerID]
}

func (n fullNetwork) Transport() p2p.Network { return n }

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
