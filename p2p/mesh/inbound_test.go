package mesh_test

import (
	"context"
	"testing"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestRunIsServedBehindAWrapperWithoutAList(t *testing.T) {
	simulate(t, func(w world) {
		var a, b counter
		node, err := w.net.Join(w.ctx, "a", simnet.NodeConfig{Protocols: []string{}})
		w.NoError(err)
		sessions := a.sessions("x")
		sessions[0].Start = nil
		wrapped := struct{ mesh.Network }{node}
		w.scope.Go("a", func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: wrapped, Sessions: sessions})
		})
		w.run("b", mesh.Config{Sessions: b.sessions("x"), Dial: []string{"a"}})
		w.settle()
		w.Equal(1, a.open)
	})
}

// handlesNothing is a network on which Handle fails.
type handlesNothing struct{ mesh.Network }

func (handlesNothing) Handle([]string) error { return errBroke }

func TestRunFailsIfItsProtocolsCannotBeHandled(t *testing.T) {
	simulate(t, func(w world) {
		c := mesh.Config{Network: handlesNothing{w.join("a")}, Sessions: new(counter).sessions("x")}
		w.ErrorIs(mesh.Run(w.ctx, c), errBroke)
	})
}

// banning is Scores that refuse one peer.
type banning p2p.PeerID

func (banning) Report(context.Context, *p2p.Violation)    {}
func (b banning) Refused(_ *stm.Tx, peer p2p.PeerID) bool { return peer == p2p.PeerID(b) }

// keepsConnections is a network that, like a shared host, cannot close a connection.
type keepsConnections struct{ mesh.Network }

func (keepsConnections) Disconnect(p2p.PeerID, p2p.Code) {}

func TestUnservedProtocolIsNamedOnlyToPeersThatAreNotBanned(t *testing.T) {
	simulate(t, func(w world) {
		c := mesh.Config{Network: keepsConnections{w.join("a")}, Sessions: new(counter).sessions("x"), Scores: banning("banned")}
		w.scope.Go("a", func(ctx context.Context) error { return mesh.Run(ctx, c) })
		refusal := func(from p2p.PeerID, protocol string) error {
			node := w.join(from)
			_, err := node.Connect(w.ctx, "a")
			w.NoError(err)
			stream, err := node.Open(w.ctx, "a", protocol)
			w.NoError(err)
			_, err = stream.Read(make([]byte, 1))
			return err
		}
		w.ErrorIs(refusal("b", "/synod/x/2"), p2p.ErrProtocol)
		for _, protocol := range []string{"/synod/x/1", "/synod/x/2"} {
			w.Equal(&p2p.ResetError{Code: p2p.CodeShutdown, Remote: true}, refusal("banned", protocol))
		}
	})
}

func TestServeResetsAStreamWhoseTaskCannotStart(t *testing.T) {
	simulate(t, func(w world) {
		stream := &resettable{}
		network := stub{accept: func(ctx context.Context) (p2p.Incoming, error) { return p2p.Incoming{Stream: stream}, ctx.Err() }}
		ctx, cancel := env.WithCancel(w.ctx)
		w.ErrorIs(mesh.Serve(ctx, network, func(p2p.Incoming) func(context.Context) error {
			cancel()
			return func(context.Context) error { panic("a cancelled scope starts no task") }
		}), context.Canceled)
		w.Equal([]p2p.Code{p2p.CodeShutdown}, stream.codes)
	})
}
