package abci

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

func TestUnreadSyncAnswersAreBounded(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, tendermint.Protocol(), 1)
	n := c.start(0, &journal{})
	n.reach(2)
	id := syncProtocol().Protocol().ID()
	openSlow := c.visitor("slow")
	stalled := []p2p.Conn{c.visitor("modest")(id), openSlow(id), openSlow(id)}
	for i, peer := range []p2p.PeerID{"modest", "slow", "slow"} {
		stalled[i].Peer = peer
		n.syncServer.unread.record(ctx, &stalled[i], unreadBytesMax/3)
	}

	_, err := syncProtocol().Start(ctx, c.visitor("joiner")(id)).Ask(syncRequest{Kind: askOffers})
	require.NoError(t, err)
	for i, conn := range stalled {
		gone, err := stm.Query(ctx, conn.Stream.Gone)
		require.NoError(t, err)
		require.Equal(t, i == 1, gone != nil, "session %d", i)
	}
	n.stop()
	require.Len(t, n.syncServer.unread.all.Load(ctx), 2)
}
