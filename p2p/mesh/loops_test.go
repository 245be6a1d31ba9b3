package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/stm"
)

var errBroke = errors.New("broke")

// stub is a network whose dials and inbound streams are made by the test.
type stub struct {
	mesh.Network
	connect func(context.Context) error
	accept  func(context.Context) (p2p.Incoming, error)
}

func (n stub) Connect(ctx context.Context, _ string) (p2p.PeerID, error) { return "", n.connect(ctx) }
func (n stub) Accept(ctx context.Context) (p2p.Incoming, error)          { return n.accept(ctx) }

// resettable is a stream that remembers its resets.
type resettable struct {
	p2p.Stream
	codes []p2p.Code
}

func (s *resettable) Reset(code p2p.Code) { s.codes = append(s.codes, code) }

func TestKeepConnectedDialsOncePerConnectionAndNeverItself(t *testing.T) {
	simulate(t, func(w world) {
		a := w.join("a")
		w.join("b")
		var reached []p2p.PeerID
		note := func(peer p2p.PeerID, _ error) { reached = append(reached, peer) }
		short, cancel := env.WithTimeout(w.ctx, time.Second)
		defer cancel()
		w.NoError(mesh.KeepConnected(short, a, "a", note))
		w.NoError(mesh.KeepConnected(short, a, "/ip4/127.0.0.1/tcp/1/p2p/a", note))
		for _, other := range []string{"ab", "ba", "/p2p/ab", "/p2p/ba", "/p2p/a/p2p-circuit/p2p/b"} {
			ctx, cancel := env.WithCancel(w.ctx)
			w.ErrorIs(mesh.KeepConnected(ctx, a, other, func(p2p.PeerID, error) { cancel() }), context.Canceled, other)
		}
		w.scope.Go("dial", func(ctx context.Context) error { return mesh.KeepConnected(ctx, a, "b", note) })
		w.settle()
		w.NoError(w.net.Cut(w.ctx, "a", "b"))
		w.NoError(env.Sleep(w.ctx, 100*time.Millisecond))
		w.Equal([]p2p.PeerID{"b", "b"}, reached)
	})
}

// The first dial hangs, and the others fail at once.
func TestDialHasTenSecondsAndIsRepeatedWithinTwo(t *testing.T) {
	simulate(t, func(w world) {
		var ends []time.Time
		network := stub{Network: w.join("a"), connect: func(ctx context.Context) error {
			if len(ends) == 0 {
				return env.Sleep(ctx, time.Hour)
			}
			return errBroke
		}}
		began := env.Now(w.ctx)
		short, cancel := env.WithTimeout(w.ctx, time.Minute)
		defer cancel()
		err := mesh.KeepConnected(short, network, "b", func(_ p2p.PeerID, err error) {
			w.Error(err)
			ends = append(ends, env.Now(w.ctx))
		})
		w.ErrorIs(err, context.DeadlineExceeded)
		w.Equal(10*time.Second, ends[0].Sub(began))
		for i, end := range ends[1:] {
			w.LessOrEqual(end.Sub(ends[i]), 2*time.Second)
		}
		w.InDelta(38, len(ends), 8, "most pauses last 1 to 2 s")
	})
}

func TestAcceptPrefersTheEndOfItsContextAndLeavesNoStreamOpen(t *testing.T) {
	simulate(t, func(w world) {
		stream := &resettable{}
		failing := stub{accept: func(context.Context) (p2p.Incoming, error) { return p2p.Incoming{}, errBroke }}
		late := stub{accept: func(context.Context) (p2p.Incoming, error) { return p2p.Incoming{Stream: stream}, nil }}
		ended, cancel := env.WithCancel(w.ctx)
		cancel()
		w.Equal(errBroke, mesh.Accept(w.ctx, failing, nil))
		w.Equal(context.Canceled, mesh.Accept(ended, failing, nil))
		w.Equal(context.Canceled, mesh.Accept(ended, late, nil))
		w.Equal([]p2p.Code{p2p.CodeShutdown}, stream.codes)
	})
}

// Each stream is from another peer, so none takes the place of an earlier one.
func TestServeResetsAndForgetsTheStreamsOfEndedTasks(t *testing.T) {
	simulate(t, func(w world) {
		var streams []weak.Pointer[resettable]
		last := &resettable{codes: []p2p.Code{p2p.CodeShutdown}}
		network := stub{accept: func(ctx context.Context) (p2p.Incoming, error) {
			w.NoError(env.Sleep(ctx, time.Second))
			w.Equal([]p2p.Code{p2p.CodeShutdown}, last.codes)
			if len(streams) == 20 {
				runtime.GC()
				w.Nil(streams[0].Value())
				return p2p.Incoming{}, errBroke
			}
			last = &resettable{}
			streams = append(streams, weak.Make(last))
			return p2p.Incoming{Peer: p2p.PeerID(fmt.Sprint(len(streams))), Stream: last}, nil
		}}
		w.ErrorIs(mesh.Serve(w.ctx, network, func(in p2p.Incoming) func(context.Context) error {
			if in.Peer == "7" {
				return nil
			}
			return func(context.Context) error { return errors.New("ignored") }
		}), errBroke)
	})
}

func TestForEachRunsOneTaskPerKeyUntilOneFails(t *testing.T) {
	simulate(t, func(w world) {
		list := stm.NewVar([]string{"b", "a", "b"})
		started, running := map[string]int{}, map[string]bool{}
		w.scope.Go("list", func(ctx context.Context) error {
			w.settle()
			list.Store(ctx, []string{"c", "a"})
			w.settle()
			w.Equal(map[string]bool{"a": true, "c": true}, running)
			list.Store(ctx, []string{"b", "c", "a", "fails"})
			return nil
		})
		w.ErrorIs(mesh.ForEach(w.ctx, list.Get, func(ctx context.Context, key string) error {
			if key == "fails" {
				return errors.Join(env.Sleep(ctx, time.Second), errBroke)
			}
			started[key]++
			running[key] = true
			defer delete(running, key)
			return env.Sleep(ctx, time.Hour)
		}), errBroke)
		w.Equal(map[string]int{"a": 1, "b": 2, "c": 1}, started)
	})
}

// The first task of "a" outlasts its cancellation, and the list changes in other ways meanwhile.
func TestForEachStartsAReturnedKeyOnlyAfterItsOldTask(t *testing.T) {
	simulate(t, func(w world) {
		list, began := stm.NewVar([]string{"a"}), env.Now(w.ctx)
		var starts []time.Duration
		w.scope.Go("each", func(ctx context.Context) error {
			return mesh.ForEach(ctx, list.Get, func(ctx context.Context, key string) error {
				if key != "a" {
					return nil
				}
				starts = append(starts, env.Since(ctx, began))
				return env.Sleep(env.WithoutCancel(ctx), 10*time.Second)
			})
		})
		for _, keys := range [][]string{{}, {"b"}, {"a", "b"}, {"a", "c"}} {
			w.NoError(env.Sleep(w.ctx, time.Second))
			list.Store(w.ctx, keys)
		}
		w.settle()
		w.Equal([]time.Duration{0, 10 * time.Second}, starts)
	})
}
