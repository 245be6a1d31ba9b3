package mesh_test

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/stm"
)

// sharedHost is a network that keeps the connections of dropped peers, and notes what is done to them.
type sharedHost struct {
	mesh.Network
	guards.Hook[p2p.PeerID]
	absent stm.Var[[]p2p.PeerID]
	calls  []string
}

func (w world) runOnSharedHost(c mesh.Config) *sharedHost {
	host := &sharedHost{Network: w.join("a")}
	host.Hook = guards.NewHook[p2p.PeerID](host)
	c.Network = host
	w.scope.Go("a", func(ctx context.Context) error { return mesh.Run(ctx, c) })
	return host
}

func (h *sharedHost) Transport() p2p.Network         { return h }
func (h *sharedHost) Absent(tx *stm.Tx) []p2p.PeerID { return h.absent.Get(tx) }
func (h *sharedHost) Excuse(peer p2p.PeerID)         { h.calls = append(h.calls, "excuse "+string(peer)) }

func (h *sharedHost) Readmit(_ context.Context, peer p2p.PeerID) {
	h.calls = append(h.calls, "readmit "+string(peer))
}

func (h *sharedHost) Disconnect(peer p2p.PeerID, code p2p.Code) {
	h.calls = append(h.calls, code.String()+" "+string(peer))
}

// ban refuses one peer, and scores nobody.
type ban struct{ peer stm.Var[p2p.PeerID] }

func (*ban) Report(context.Context, *p2p.Violation)     {}
func (b *ban) Refused(tx *stm.Tx, peer p2p.PeerID) bool { return b.peer.Get(tx) == peer }

func TestAbsentPeerIsProbedEveryTwoSecondsUnlessItIsBanned(t *testing.T) {
	simulate(t, func(w world) {
		scores := &ban{}
		scores.peer.Store(w.ctx, "c")
		host := w.runOnSharedHost(mesh.Config{Scores: scores})
		host.absent.Store(w.ctx, []p2p.PeerID{"b", "c"})
		w.NoError(env.Sleep(w.ctx, 2*time.Second-1))
		w.Empty(host.calls)
		w.NoError(env.Sleep(w.ctx, 2*time.Second+2))
		w.Equal([]string{"readmit b", "readmit b"}, host.calls)
	})
}

// The peer stays listed, as if it returned at once each time.
func TestBannedPeerGetsNoSessionAndIsDroppedAgainAndAgain(t *testing.T) {
	simulate(t, func(w world) {
		var a, b counter
		scores := &ban{}
		scores.peer.Store(w.ctx, "b")
		host := w.runOnSharedHost(mesh.Config{Sessions: a.sessions("x"), Scores: scores})
		w.run("b", mesh.Config{Sessions: b.sessions("x"), Dial: []string{"a"}})
		w.NoError(env.Sleep(w.ctx, 3*time.Second))
		w.Equal([]string{"violation b", "excuse b", "violation b", "excuse b"}, host.calls)
		w.Zero(a.total)
	})
}
