package order_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/txsubmission"
)

// lacking records the protocols that a node opens, and fails for one.
type lacking struct {
	node.Network
	protocol string
	opened   []string
}

func (l *lacking) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	l.opened = append(l.opened, protocol)
	if protocol == l.protocol {
		return nil, p2p.ErrProtocol
	}
	return l.Network.Open(ctx, peer, protocol)
}

// withReleasedPeer connects a Raft member to a peer that offers only version 4.
func withReleasedPeer(t *testing.T, lacks string, body func(c *cluster, p *puppet, opened []string)) {
	simulate(t, 2, order.Raft, func(c *cluster) {
		net := &lacking{protocol: lacks}
		c.BeforeStart = func(_ int, cfg *core.Config) {
			net.Network, cfg.Network, cfg.Dial = cfg.Network, net, []string{string(evil)}
		}
		p := c.puppet(nil)
		c.Start(0)
		c.Sleep(2 * time.Second)
		body(c, p, slices.Clone(net.opened))
	})
}

func TestReleasedPeerGetsOnlyItsProtocols(t *testing.T) {
	withReleasedPeer(t, "", func(c *cluster, _ *puppet, opened []string) {
		c.ElementsMatch([]string{
			handshake.Protocol().ID(), keepalive.Protocol().ID(), txsubmission.Protocol().ID(), order.Owed.Protocol().ID(), order.Blocks.Protocol().ID(),
		}, opened)
	})
}

func TestReleasedPeerWithAnotherConsensusIsReported(t *testing.T) {
	withReleasedPeer(t, order.Owed.Protocol().ID(), func(c *cluster, _ *puppet, _ []string) {
		c.ErrorContains(c.At[0].Warned(node.Mismatched), `has consensus "one without`)
	})
	withReleasedPeer(t, "", func(c *cluster, p *puppet, _ []string) {
		_, err := p.open(c.Ctx, nameOf(0), chainsync.Protocol().ID())
		c.NoError(err)
		c.Sleep(time.Second)
		c.ErrorContains(c.At[0].Warned(node.Mismatched), `has consensus "leaderschedule", we have "raft"`)
	})
}
