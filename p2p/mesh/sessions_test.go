package mesh_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

func TestStreamIsResetAfterStartReturns(t *testing.T) {
	simulate(t, func(w world) {
		var served counter
		server, client := served.sessions("x"), served.sessions("x")
		server[0].Start, server[0].ServeMax = nil, 100
		client[0].Serve = nil
		client[0].Start = func(ctx context.Context, _ p2p.Conn) error { return env.Sleep(ctx, time.Second) }
		w.run("a", mesh.Config{Sessions: server})
		w.run("b", mesh.Config{Sessions: client, Dial: []string{"a"}})
		w.settle()
		w.Greater(served.total, 3)
		w.LessOrEqual(served.open, 1)
	})
}

func TestSessionWithoutServeIsNeitherListedNorServed(t *testing.T) {
	simulate(t, func(w world) {
		var a, b counter
		sessions := append(a.sessions("x"), a.sessions("y")...)
		sessions[0].Serve = nil
		w.Equal([]string{"/synod/y/1"}, mesh.Protocols(sessions))
		w.run("a", mesh.Config{Sessions: sessions[:1]})
		w.run("b", mesh.Config{Sessions: b.sessions("x"), Dial: []string{"a"}})
		w.settle()
		w.Equal(1, a.total)
	})
}

func TestSessionNeedsAProtocolAndASide(t *testing.T) {
	simulate(t, func(w world) {
		network, whole := w.join("a"), new(counter).sessions("x")[0]
		short, cancel := env.WithTimeout(w.ctx, time.Second)
		defer cancel()
		for _, session := range []mesh.Session{{Protocol: whole.Protocol}, {Start: whole.Start}} {
			w.ErrorContains(mesh.Run(short, mesh.Config{Network: network, Sessions: []mesh.Session{session}}), "Sessions[0] needs")
		}
	})
}

// Each side ends in four ways: with an error, with none, with a violation, and by the end of Run.
func TestOnlyASessionsOwnErrorIsTraced(t *testing.T) {
	for _, starts := range []bool{true, false} {
		simulate(t, func(w world) {
			ends := []error{errBroke, nil, &p2p.Violation{}}
			side := func(ctx context.Context, _ p2p.Conn) error {
				if len(ends) == 0 {
					return env.Sleep(ctx, time.Hour)
				}
				defer func() { ends = ends[1:] }()
				return ends[0]
			}
			theirs := new(counter).sessions("x")
			ours := mesh.Session{Protocol: theirs[0].Protocol, Serve: side}
			if starts {
				ours.Start, ours.Serve = side, nil
			}
			w.run("b", mesh.Config{Sessions: theirs, Dial: []string{"a"}})
			var failed trace.Recorder[mesh.Failed]
			short, cancel := env.WithTimeout(w.ctx, 20*time.Second)
			defer cancel()
			// The pause is only for a peer that lacks the protocol.
			config := mesh.Config{Network: w.join("a"), Sessions: []mesh.Session{ours}, Tracer: failed.Tracer(), UnsupportedPause: time.Hour}
			w.ErrorIs(mesh.Run(short, config), context.DeadlineExceeded)
			w.Empty(ends)
			w.Equal([]mesh.Failed{{Peer: "b", Protocol: "x", Err: errBroke}}, failed.Events())
		})
	}
}

func TestFailedSessionIsNotPausedLikeAnUnsupportedOne(t *testing.T) {
	simulate(t, func(w world) {
		crash := &registry.PanicError{Value: "bug"}
		ends := []error{errBroke, errors.Join(p2p.ErrProtocol, crash)}
		sessions := new(counter).sessions("x")
		sessions[0].Start = func(context.Context, p2p.Conn) error {
			defer func() { ends = ends[1:] }()
			return ends[0]
		}
		a := w.join("a")
		_, err := w.join("b").Connect(w.ctx, "a")
		w.NoError(err)
		began := env.Now(w.ctx)
		w.ErrorIs(mesh.Run(w.ctx, mesh.Config{Network: a, Sessions: sessions, UnsupportedPause: time.Hour}), crash)
		w.Less(env.Since(w.ctx, began), time.Second)
	})
}

func TestWithoutScoresAViolationOnlyDisconnects(t *testing.T) {
	simulate(t, func(w world) {
		var a, b counter
		var failed trace.Recorder[mesh.Failed]
		config := mesh.Config{Network: probing{w.join("a")}, Sessions: a.sessions("x"), Tracer: failed.Tracer()}
		config.Sessions[0].Start = nil
		w.scope.Go("a", func(ctx context.Context) error { return mesh.Run(ctx, config) })
		w.run("b", mesh.Config{Sessions: b.sessions("x"), Dial: []string{"a"}})
		w.settle()
		for i, kind := range []p2p.ViolationKind{p2p.Garbage, p2p.Timeout, p2p.Invalid} {
			violation, earlier := &p2p.Violation{Peer: "b", Protocol: "x", Kind: kind}, len(failed.Events())
			a.last.Report(w.ctx, violation)
			w.settle()
			w.Equal([]int{1, 2 + i}, []int{a.open, a.total}, kind)
			w.Equal(mesh.Failed{Peer: "b", Protocol: "x", Err: violation}, failed.Events()[earlier])
		}
	})
}

func TestEveryDialledPeerIsEssentialAndNoOther(t *testing.T) {
	simulate(t, func(w world) {
		essential := map[p2p.PeerID]bool{}
		sessions := new(counter).sessions("x")
		sessions[0].Start = func(ctx context.Context, c p2p.Conn) error {
			essential[c.Peer] = c.IsEssential(ctx)
			return nil
		}
		w.join("b")
		w.join("c")
		w.run("a", mesh.Config{Sessions: sessions, Dial: []string{"b", "c"}})
		w.run("d", mesh.Config{Dial: []string{"a"}})
		w.settle()
		w.Equal(map[p2p.PeerID]bool{"b": true, "c": true, "d": false}, essential)
	})
}

func TestFurtherSessionsAlwaysReplaceTheOldest(t *testing.T) {
	simulate(t, func(w world) {
		var a counter
		sessions := append(a.sessions("x"), a.sessions("y")...)
		sessions[0].Start, sessions[1].Start, sessions[0].ServeMax = nil, nil, 2
		w.run("a", mesh.Config{Sessions: sessions})
		b := w.join("b")
		_, err := b.Connect(w.ctx, "a")
		w.NoError(err)
		var streams []p2p.Stream
		for range 9 { // they arrive together, before a replaced task has ended
			for _, id := range mesh.Protocols(sessions) {
				stream, err := b.Open(w.ctx, "a", id)
				w.NoError(err)
				streams = append(streams, stream)
			}
		}
		w.settle()
		w.Equal(2+1, a.open)
		var open []int
		for i, stream := range streams {
			if gone := stm.Peek(w.ctx, stream.Gone); gone == nil {
				open = append(open, i)
			}
		}
		w.Equal([]int{14, 16, 17}, open, "the last two of x, and the last of y")
	})
}

// sharing is a network that returns its own list of peers, and no copy.
type sharing struct {
	mesh.Network
	peers []p2p.PeerID
}

func (n sharing) Connected(*stm.Tx) []p2p.PeerID { return n.peers }

func TestRunLeavesTheNetworksListOfPeersAlone(t *testing.T) {
	simulate(t, func(w world) {
		network, scores := sharing{w.join("a"), []p2p.PeerID{"b", "c"}}, peers.NewLedger(peers.Config{})
		scores.Penalise(w.ctx, "b", peers.Disagreement)
		w.scope.Go("a", func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: network, Sessions: new(counter).sessions("x"), Scores: scores})
		})
		w.settle()
		w.Equal([]p2p.PeerID{"b", "c"}, network.peers)
	})
}
