package mesh_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

// caller joins a node that is connected to "a".
func (w world) caller(id p2p.PeerID) *simnet.Node {
	node := w.join(id)
	_, err := node.Connect(w.ctx, "a")
	w.NoError(err)
	return node
}

func (w world) open(from p2p.Network, protocol string) p2p.Stream {
	stream, err := from.Open(w.ctx, "a", protocol)
	w.NoError(err)
	return stream
}

// refusal returns how a stream has been reset.
func refusal(stream p2p.Stream) error {
	_, err := stream.Read(make([]byte, 1))
	return err
}

func (w world) listen(network p2p.Network, protocols ...string) *mesh.Inbox {
	inbox, err := mesh.Listen(w.ctx, network, mesh.InboxConfig{Protocols: protocols})
	w.NoError(err)
	w.scope.Go("close", func(ctx context.Context) error {
		defer inbox.Close()
		return stm.Await(ctx, func(*stm.Tx) bool { return false })
	})
	return inbox
}

// collect accepts from a network until the script ends, and lists the protocols of its streams.
func (w world) collect(network p2p.Network) *[]string {
	got := new([]string)
	w.scope.Go("collect", func(ctx context.Context) error {
		return mesh.Accept(ctx, network, func(in p2p.Incoming) { *got = append(*got, in.Protocol) })
	})
	return got
}

// spying is a wrapper that Go cannot compare.
type spying struct {
	mesh.Network
	saw func()
}

func (n spying) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := n.Network.Accept(ctx)
	if err == nil {
		n.saw()
	}
	return in, err
}

func TestEachPartGetsItsStreamsAndAWrapperSeesAll(t *testing.T) {
	simulate(t, func(w world) {
		seen := 0
		network := spying{w.join("a"), func() { seen++ }}
		x, y, rest := w.collect(w.listen(network, "/x")), w.collect(w.listen(network, "/y")), w.collect(network)
		b := w.caller("b")
		for _, protocol := range []string{"/y", "/x", "/z", "/y"} {
			w.open(b, protocol)
		}
		w.settle()
		w.Equal([][]string{{"/x"}, {"/y", "/y"}, {"/z"}}, [][]string{*x, *y, *rest})
		w.Equal(4, seen)
	})
}

func TestSecondTakerOfStreamsFailsAndNamesTheRemedy(t *testing.T) {
	simulate(t, func(w world) {
		a, served := w.join("a"), new(counter)
		w.scope.Go("first", func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: a, Sessions: served.sessions("x")})
		})
		w.collect(a)
		w.settle()

		err := mesh.Run(w.ctx, mesh.Config{Network: a, Sessions: append(served.sessions("y"), served.sessions("x")...)})
		w.ErrorIs(err, mesh.ErrTaken)
		w.ErrorContains(err, "mesh.Run cannot serve /synod/x/1, which mesh.Run serves on the same network; give one of the protocols another name")
		w.listen(a, "/synod/y/1") // the failed run has kept nothing
		w.ErrorIs(mesh.Accept(w.ctx, a, nil), mesh.ErrTaken)
		w.ErrorContains(mesh.Run(w.ctx, mesh.Config{Network: spying{a, nil}}), "wrap the network once")
		_, err = a.Accept(w.ctx)
		w.ErrorContains(err, "replace it by mesh.Accept or mesh.Listen")

		w.open(w.caller("b"), "/synod/x/1")
		w.settle()
		w.Equal(2, served.open, "the first run has its own session and that of b")
	})
}

func TestPartFailsBesideAWaitingDirectAccept(t *testing.T) {
	simulate(t, func(w world) {
		a := w.join("a")
		for range 2 { // direct calls may overlap
			w.scope.Go("direct", func(ctx context.Context) error {
				_, err := a.Accept(ctx)
				return err
			})
		}
		w.settle()
		w.ErrorContains(mesh.Run(w.ctx, mesh.Config{Network: a}), "a direct call of Accept would take the streams of mesh.Run")
	})
}

func TestEndedPartFreesItsProtocols(t *testing.T) {
	simulate(t, func(w world) {
		a := w.join("a")
		b := w.caller("b")
		w.collect(w.listen(a, "/x"))
		w.settle()
		w.ErrorIs(refusal(w.open(b, "/y")), p2p.ErrProtocol)

		w.listen(a, "/y").Close()
		w.Equal(&p2p.ResetError{Code: p2p.CodeShutdown, Remote: true}, refusal(w.open(b, "/y")), "a restart must not make the peer pause")

		life, cancel := env.WithCancel(w.ctx)
		cancelled, err := mesh.Listen(life, a, mesh.InboxConfig{Protocols: []string{"/y"}})
		w.NoError(err)
		defer cancelled.Close()
		cancel()

		machine := simnode.New(w.ctx, "crashing", simnode.Clock{})
		w.NoError(machine.Start(w.ctx, func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: a, Sessions: new(counter).sessions("z")})
		}))
		w.settle()
		w.NoError(machine.Crash(w.ctx))

		got := w.collect(w.listen(a, "/y", "/synod/z/1"))
		w.open(b, "/y")
		w.open(b, "/synod/z/1")
		w.settle()
		w.ElementsMatch([]string{"/y", "/synod/z/1"}, *got)
	})
}

func TestStreamsWaitForTheFirstPartsAndForASuccessor(t *testing.T) {
	simulate(t, func(w world) {
		a := w.join("a")
		b := w.caller("b")
		w.open(b, "/y")
		w.open(b, "/x")
		w.settle()
		x := w.collect(w.listen(a, "/x"))
		w.NoError(env.Sleep(w.ctx, 10*time.Millisecond))
		y := w.collect(w.listen(a, "/y"))

		w.listen(a, "/z").Suspend()
		w.open(b, "/z")
		w.settle()
		z := w.collect(w.listen(a, "/z"))
		w.settle()
		w.Equal([][]string{{"/x"}, {"/y"}, {"/z"}}, [][]string{*x, *y, *z})
	})
}

func TestStalledPartDelaysOthersOnceAndHoldsFewStreams(t *testing.T) {
	simulate(t, func(w world) {
		a, err := w.net.Join(w.ctx, "a", simnet.NodeConfig{AcceptMax: 1000})
		w.NoError(err)
		b, stalled := w.caller("b"), w.listen(a, "/stalled")
		w.open(b, "/stalled")
		_, err = stalled.Accept(w.ctx)
		w.NoError(err)

		x := w.collect(w.listen(a, "/x"))
		var last p2p.Stream
		for range 257 {
			last = w.open(b, "/stalled")
		}
		w.open(b, "/x")
		w.NoError(env.Sleep(w.ctx, 900*time.Millisecond))
		w.Empty(*x, "the streams stay under the network's bounds while the part may catch up")
		w.NoError(env.Sleep(w.ctx, 200*time.Millisecond))
		w.Len(*x, 1)
		w.Equal(&p2p.ResetError{Code: p2p.CodeLimit, Remote: true}, refusal(last))
	})
}

func TestSlowPartDelaysOthersByASecondAtMost(t *testing.T) {
	simulate(t, func(w world) {
		a, err := w.net.Join(w.ctx, "a", simnet.NodeConfig{AcceptMax: 1000})
		w.NoError(err)
		b, slow, served := w.caller("b"), w.listen(a, "/slow"), 0
		w.scope.Go("one at a time", func(ctx context.Context) error {
			return mesh.Accept(ctx, slow, func(p2p.Incoming) {
				served++
				_ = env.Sleep(ctx, 900*time.Millisecond) // the loop ends with ctx
			})
		})
		x := w.collect(w.listen(a, "/x"))
		for round := range 2 { // the part catches up between the rounds
			for range 50 {
				w.open(b, "/slow")
			}
			w.open(b, "/x")
			w.NoError(env.Sleep(w.ctx, 500*time.Millisecond))
			w.Len(*x, round)
			w.NoError(env.Sleep(w.ctx, time.Second))
			w.Len(*x, round+1)
			w.NoError(env.Sleep(w.ctx, time.Minute))
		}
		w.Equal(100, served)
	})
}

func TestBurstForOnePartLosesNoStream(t *testing.T) {
	simulate(t, func(w world) {
		a, err := w.net.Join(w.ctx, "a", simnet.NodeConfig{AcceptMax: 1000})
		w.NoError(err)
		w.collect(w.listen(a, "/x"))
		w.settle()
		y, b := w.collect(w.listen(a, "/y")), w.caller("b")
		for range 600 {
			w.open(b, "/y")
		}
		w.settle()
		w.Len(*y, 600)
	})
}

// refusing bans every peer once it is set.
type refusing struct{ all stm.Var[bool] }

func (*refusing) Report(context.Context, *p2p.Violation)  {}
func (r *refusing) Refused(tx *stm.Tx, _ p2p.PeerID) bool { return r.all.Get(tx) }

func TestBanSparesOnlyTheConnectionThatAnotherPartNeeds(t *testing.T) {
	simulate(t, func(w world) {
		a, scores := w.join("a"), new(refusing)
		var banning, needing counter
		for i, c := range []mesh.Config{
			{Network: a, Sessions: banning.sessions("x"), Scores: scores},
			{Network: a, Sessions: needing.sessions("y"), Dial: []string{"needed"}},
		} {
			c.Sessions[0].Start = nil
			serve := c.Sessions[0].Serve
			c.Sessions[0].Serve = func(ctx context.Context, c p2p.Conn) error {
				c.Stream.Watch()
				return serve(ctx, c)
			}
			w.scope.Go(fmt.Sprint("mesh ", i), func(ctx context.Context) error { return mesh.Run(ctx, c) })
		}
		for _, id := range []p2p.PeerID{"needed", "public"} {
			peer := w.caller(id)
			w.open(peer, "/synod/x/1")
			w.open(peer, "/synod/y/1")
		}
		w.settle()
		w.Equal([]int{2, 2}, []int{banning.open, needing.open})
		scores.all.Store(w.ctx, true)
		w.settle()
		w.Equal([]int{0, 1}, []int{banning.open, needing.open})
		w.Equal([]p2p.PeerID{"needed"}, stm.Peek(w.ctx, a.Connected))
	})
}
