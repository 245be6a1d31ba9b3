package mesh_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

type world struct {
	*assert.Assertions
	ctx   context.Context
	scope *registry.Scope
	net   *simnet.Net
}

func simulate(t *testing.T, script func(world)) {
	over := errors.New("the script is over")
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			script(world{assert.New(t), ctx, s, simnet.New(simnet.Config{Latency: time.Millisecond})})
			return over
		})
	})
	assert.ErrorIs(t, report.Err, over)
}

func (w world) join(id p2p.PeerID) *simnet.Node {
	network, err := w.net.Join(w.ctx, id, simnet.NodeConfig{})
	w.NoError(err)
	return network
}

func (w world) run(id p2p.PeerID, c mesh.Config) {
	c.Network = w.join(id)
	w.scope.Go(string(id), func(ctx context.Context) error { return mesh.Run(ctx, c) })
}

func (w world) settle() { w.NoError(env.Sleep(w.ctx, 20*time.Second)) }

// counter counts the sides of a session.
type counter struct {
	open, total int
	last        p2p.Conn
}

func (n *counter) hold(ctx context.Context, c p2p.Conn) error {
	n.last = c
	n.total++
	n.open++
	defer func() { n.open-- }()
	return stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(c.Stream.Gone(tx) != nil)
		return c.Stream.Gone(tx)
	})
}

func (n *counter) sessions(name string) []mesh.Session {
	return []mesh.Session{{Protocol: &table.Protocol{Name: name, Version: 1}, Start: n.hold, Serve: n.hold}}
}

func TestSessionsRunBothWaysAndReturnAfterACut(t *testing.T) {
	simulate(t, func(w world) {
		var a, others counter
		var failed trace.Recorder[mesh.Failed]
		w.run("a", mesh.Config{Sessions: a.sessions("x"), Dial: []string{"a", "b"}, Tracer: failed.Tracer()})
		w.settle()
		w.Equal("b", failed.Events()[0].Address)
		w.run("b", mesh.Config{Sessions: others.sessions("x")})
		w.run("c", mesh.Config{Sessions: others.sessions("x"), Dial: []string{"a"}})
		w.settle()
		w.Equal(4, a.open)
		w.NoError(w.net.Cut(w.ctx, "a", "b"))
		w.settle()
		w.Equal(4, a.open)
		w.Equal(6, a.total)
	})
}

func TestMissingProtocolIsPacedAndDisturbsNoOther(t *testing.T) {
	simulate(t, func(w world) {
		var shared, missing counter
		w.run("a", mesh.Config{Sessions: shared.sessions("x")})
		w.run("b", mesh.Config{Sessions: append(shared.sessions("x"), missing.sessions("y")...), Dial: []string{"a"}})
		w.settle()
		w.Equal(4, shared.total)
		w.InDelta(20, missing.total, 6)
	})
}

func TestNewStreamReplacesTheOld(t *testing.T) {
	simulate(t, func(w world) {
		var a counter
		sessions := a.sessions("x")
		sessions[0].Start = nil
		w.run("a", mesh.Config{Sessions: sessions})
		b := w.join("b")
		_, err := b.Connect(w.ctx, "a")
		w.NoError(err)
		for range 5 {
			_, err := b.Open(w.ctx, "a", mesh.Protocols(sessions)[0])
			w.NoError(err)
			w.settle()
		}
		w.Equal(5, a.total)
		w.Equal(1, a.open)
	})
}

func TestSessionsOverlapUpToServeMax(t *testing.T) {
	t.Run("set", func(t *testing.T) { threeSessionsOverlap(t, 3, 0) })
	t.Run("the protocol's", func(t *testing.T) { threeSessionsOverlap(t, 0, 3) })
	t.Run("below the protocol's", func(t *testing.T) { threeSessionsOverlap(t, 3, 16) })
}

func threeSessionsOverlap(t *testing.T, serveMax, sessionsPerPeer int) {
	simulate(t, func(w world) {
		var a counter
		sessions := a.sessions("x")
		sessions[0].Start = nil
		sessions[0].ServeMax, sessions[0].Protocol.SessionsPerPeer = serveMax, sessionsPerPeer
		w.run("a", mesh.Config{Sessions: sessions})
		b := w.join("b")
		_, err := b.Connect(w.ctx, "a")
		w.NoError(err)
		open := func() p2p.Stream {
			stream, err := b.Open(w.ctx, "a", mesh.Protocols(sessions)[0])
			w.NoError(err)
			w.settle()
			return stream
		}
		oldest := open()
		open()
		for range 10 {
			open().Reset(p2p.CodeShutdown)
			w.settle()
		}
		open()
		w.Equal(3, a.open)
		gone := stm.Peek(w.ctx, oldest.Gone)
		w.NoError(gone, "sessions that have ended take no place")

		open()
		w.Equal(3, a.open)
		gone = stm.Peek(w.ctx, oldest.Gone)
		w.ErrorContains(gone, p2p.CodeSupplanted.String())
	})
}

func TestViolationsBanAllButSlowConfiguredPeers(t *testing.T) {
	for name, c := range map[string]struct {
		violation p2p.Violation
		dial      []string
		reopened  int
	}{
		"slow stranger":     {p2p.Violation{Peer: "b", Kind: p2p.Timeout}, nil, 0},
		"slow configured":   {p2p.Violation{Peer: "b", Kind: p2p.Timeout}, []string{"b"}, 2},
		"faulty configured": {p2p.Violation{Peer: "b", Kind: p2p.OutOfAgency}, []string{"b"}, 0},
	} {
		simulate(t, func(w world) {
			var a, b counter
			w.run("a", mesh.Config{Sessions: a.sessions("x"), Dial: c.dial, Scores: peers.NewLedger(peers.Config{})})
			w.run("b", mesh.Config{Sessions: b.sessions("x"), Dial: []string{"a"}})
			w.settle()
			a.total = 0
			a.last.Report(w.ctx, &c.violation)
			w.settle()
			w.Equal(c.reopened, a.open, name)
			w.Equal(c.reopened, a.total, name)
		})
	}
}

func TestBanFromElsewhereEndsSessionsUntilItExpires(t *testing.T) {
	simulate(t, func(w world) {
		var a, b counter
		scores := peers.NewLedger(peers.Config{})
		w.run("a", mesh.Config{Sessions: a.sessions("x"), Scores: scores})
		w.run("b", mesh.Config{Sessions: b.sessions("x"), Dial: []string{"a"}})
		w.settle()
		scores.Penalise(w.ctx, "b", peers.Disagreement)
		w.settle()
		w.Zero(a.open)
		w.NoError(env.Sleep(w.ctx, 2*time.Minute))
		w.Equal(2, a.open)
	})
}

func TestPanicOfASessionsTaskEndsRun(t *testing.T) {
	crash := &registry.PanicError{Value: "bug"}
	fail := func(context.Context, p2p.Conn) error { return crash }
	for _, session := range []mesh.Session{{Start: fail}, {Serve: fail}} {
		simulate(t, func(w world) {
			sessions := new(counter).sessions("x")
			w.run("b", mesh.Config{Sessions: sessions, Dial: []string{"a"}})
			session.Protocol = sessions[0].Protocol
			w.ErrorIs(mesh.Run(w.ctx, mesh.Config{Network: w.join("a"), Sessions: []mesh.Session{session}}), crash)
		})
	}
}

func TestInvalidConfig(t *testing.T) {
	simulate(t, func(w world) {
		network := w.join("a")
		sessions := new(counter).sessions("x")
		w.ErrorContains(mesh.Run(w.ctx, mesh.Config{}), "Network is missing")
		w.ErrorContains(mesh.Run(w.ctx, mesh.Config{Network: network, Sessions: []mesh.Session{{}}}), "needs a Protocol")
		w.ErrorContains(mesh.Run(w.ctx, mesh.Config{Network: network, Sessions: append(sessions, sessions...)}), "/synod/x/1 twice")
		w.ErrorContains(mesh.Run(w.ctx, mesh.Config{Network: network, UnsupportedPause: -time.Second}), "UnsupportedPause is -1s")
		sessions[0].ServeMax = -1
		w.ErrorContains(mesh.Run(w.ctx, mesh.Config{Network: network, Sessions: sessions}), "ServeMax is -1")
	})
}
