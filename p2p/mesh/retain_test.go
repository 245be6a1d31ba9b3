package mesh_test

import (
	"context"
	"maps"
	"slices"
	"testing"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
)

// retaining is a transport that keeps the needed peers of each owner.
type retaining struct {
	mesh.Network
	needed map[string][]p2p.PeerID
}

func (n *retaining) Transport() p2p.Network { return n }

func (n *retaining) RetainFor(owner string, needed, _ []p2p.PeerID) { n.needed[owner] = needed }

func (n *retaining) all() []p2p.PeerID {
	return slices.Concat(slices.Collect(maps.Values(n.needed))...)
}

func TestRunReservesPlacesForDialledPeersBehindAWrapper(t *testing.T) {
	simulate(t, func(w world) {
		transport := &retaining{w.join("a"), map[string][]p2p.PeerID{"": {"own"}}}
		wrapped := struct{ mesh.Network }{transport}
		w.NoError(registry.Run(w.ctx, func(_ context.Context, s *registry.Scope) error {
			defer s.Stop()
			for _, address := range []string{"b", "/dns/example/tcp/1/p2p/c"} {
				s.Go("mesh", func(ctx context.Context) error {
					return mesh.Run(ctx, mesh.Config{Network: wrapped, Dial: []string{address}})
				})
			}
			w.settle()
			w.ElementsMatch([]p2p.PeerID{"own", "b", "c"}, transport.all())
			return nil
		}))
		w.Equal([]p2p.PeerID{"own"}, transport.all())
	})
}
