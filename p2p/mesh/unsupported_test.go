package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// negotiating is a network whose peers lack every protocol until supported is set.
type negotiating struct {
	*simnet.Node
	supported bool
	delay     time.Duration // of a refusal
	refusals  int
}

func (n *negotiating) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	if n.supported {
		return n.Node.Open(ctx, peer, protocol)
	}
	n.refusals++
	if err := env.Sleep(ctx, n.delay); err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("%w: %s", p2p.ErrProtocol, protocol)
}

// besideStranger runs c as "a", connected to a peer "b" that runs nothing yet.
func (w world) besideStranger(c mesh.Config, delay time.Duration) (*negotiating, *simnet.Node) {
	a := &negotiating{Node: w.join("a"), delay: delay}
	b := w.join("b")
	c.Network = a
	w.scope.Go("a", func(ctx context.Context) error { return mesh.Run(ctx, c) })
	_, err := b.Connect(w.ctx, "a")
	w.NoError(err)
	return a, b
}

func TestUnsupportedPauseSparesOnlyPeersThatAreNotDialled(t *testing.T) {
	for name, c := range map[string]struct {
		config      mesh.Config
		least, most int // refusals in 20 s
	}{
		"by default":         {mesh.Config{}, 4, 4}, // after pauses of 2, 4 and 8 s
		"with a short limit": {mesh.Config{UnsupportedPause: 2 * time.Second}, 5, 10},
		"dialled":            {mesh.Config{Dial: []string{"b"}}, 11, 30},
	} {
		simulate(t, func(w world) {
			c.config.Sessions = new(counter).sessions("x")
			a, _ := w.besideStranger(c.config, 0)
			w.settle()
			w.GreaterOrEqual(a.refusals, c.least, name)
			w.LessOrEqual(a.refusals, c.most, name)
		})
	}
}

func TestPeerThatOpensASessionEndsAllItsPauses(t *testing.T) {
	for name, delay := range map[string]time.Duration{"after the refusal": 0, "while the refusal travels": 21 * time.Second} {
		simulate(t, func(w world) {
			var x, y, others counter
			sessions := append(x.sessions("x"), y.sessions("y")...)
			a, b := w.besideStranger(mesh.Config{Sessions: sessions, UnsupportedPause: time.Hour}, delay)
			w.settle()
			a.supported = true
			late := append(others.sessions("x"), others.sessions("y")...)
			late[1].Start = nil
			w.scope.Go("b", func(ctx context.Context) error { return mesh.Run(ctx, mesh.Config{Network: b, Sessions: late}) })
			w.NoError(env.Sleep(w.ctx, 2*time.Second))
			w.Equal(2, x.open, name)
			w.Equal(1, y.open, name)
		})
	}
}

func TestPeerThatOnlyServesIsFoundAfterThePause(t *testing.T) {
	for late, foundWithin := range map[time.Duration]time.Duration{time.Second: 2 * time.Second, time.Hour: 62 * time.Second} {
		simulate(t, func(w world) {
			var ours, theirs counter
			a, b := w.besideStranger(mesh.Config{Sessions: ours.sessions("x")}, 0)
			w.NoError(env.Sleep(w.ctx, late))
			w.LessOrEqual(a.refusals, 5+int(late/time.Minute))
			a.supported = true
			served := theirs.sessions("x")
			served[0].Start = nil
			w.scope.Go("b", func(ctx context.Context) error { return mesh.Run(ctx, mesh.Config{Network: b, Sessions: served}) })
			w.NoError(env.Sleep(w.ctx, foundWithin))
			w.Equal(1, theirs.open, late)
		})
	}
}

func TestSessionOfAnotherPeerEndsNoPause(t *testing.T) {
	simulate(t, func(w world) {
		attempts := map[string]int{}
		sessions := append(new(counter).sessions("x"), new(counter).sessions("y")...)
		sessions[1].Start = func(_ context.Context, c p2p.Conn) error {
			attempts[string(c.Peer)]++
			return p2p.ErrProtocol
		}
		w.run("a", mesh.Config{Sessions: sessions, UnsupportedPause: time.Hour})
		w.run("b", mesh.Config{Dial: []string{"a"}})
		w.NoError(env.Sleep(w.ctx, 10*time.Minute)) // the next attempt is seven minutes away
		before := attempts["b"]
		w.run("c", mesh.Config{Sessions: new(counter).sessions("x"), Dial: []string{"a"}})
		w.settle()
		w.Equal(before, attempts["b"])
	})
}

// The peer opens a session while its refusal of version 2 travels. Version 1 is then started again and again.
func TestAttemptOfAnotherProtocolBringsNoPauseBack(t *testing.T) {
	simulate(t, func(w world) {
		attempts := 0
		sessions := append(new(counter).sessions("x"), new(counter).sessions("x")...)
		sessions[0].Start = func(context.Context, p2p.Conn) error { return nil }
		sessions[1].Protocol.Version = 2
		sessions[1].Start = func(ctx context.Context, _ p2p.Conn) error {
			attempts++
			return errors.Join(p2p.ErrProtocol, env.Sleep(ctx, 5*time.Second))
		}
		w.run("a", mesh.Config{Sessions: sessions, UnsupportedPause: time.Hour})
		b := w.join("b")
		_, err := b.Connect(w.ctx, "a")
		w.NoError(errors.Join(err, env.Sleep(w.ctx, time.Second)))
		w.scope.Go("b", func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: b, Sessions: new(counter).sessions("x")})
		})
		w.NoError(env.Sleep(w.ctx, 5*time.Second)) // a pause would last another second
		w.Equal(2, attempts)
	})
}

func TestPeerThatLeavesDuringAPauseIsForgotten(t *testing.T) {
	simulate(t, func(w world) {
		a := &negotiating{Node: w.join("a")}
		run, silent := mesh.StartWithAll(mesh.Config{Network: a, Sessions: new(counter).sessions("x"), UnsupportedPause: time.Hour})
		w.scope.Go("a", run)
		_, err := w.join("b").Connect(w.ctx, "a")
		w.NoError(err)
		for _, want := range []int{1, 0} {
			w.settle()
			count, err := stm.Query(w.ctx, silent)
			w.NoError(err)
			w.Equal(want, count)
			a.Disconnect("b", p2p.CodeShutdown)
		}
	})
}
