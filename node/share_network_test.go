package node

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
)

func TestNodeSparesThePeerOfAnotherPart(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		other, err := mesh.Listen(r.ctx, n.cfg.Network, mesh.InboxConfig{
			Needs: func(_ context.Context, peer p2p.PeerID) bool { return peer == "needed" },
		})
		r.NoError(err)
		defer other.Close()
		r.ErrorIs(other.Handle([]string{handshake.Protocol().ID()}), mesh.ErrTaken)

		held := script{"/held": func(ctx context.Context, _ p2p.Conn) error { return env.Sleep(ctx, time.Hour) }}
		r.peer(n.cfg, "needed", held)
		r.peer(n.cfg, "public", held)
		stream, err := n.cfg.Network.Open(r.ctx, "needed", "/held")
		r.NoError(err)
		defer n.links.sessions.Enter(r.ctx, peers.Key{Peer: "needed"}, stream)()

		greetedNetwork{n.cfg.Network, n.greeter}.Disconnect("needed", p2p.CodeShutdown)
		for _, peer := range []p2p.PeerID{"needed", "public"} {
			n.links.expel(r.ctx)(peer, p2p.CodeViolation)
		}
		r.Equal([]p2p.PeerID{"needed"}, rigQuery(r, n.cfg.Network.Connected))
		_, err = stream.Read(make([]byte, 1))
		r.Equal(&p2p.ResetError{Code: p2p.CodeViolation}, err, "a ban ends the node's own sessions")
	})
}
