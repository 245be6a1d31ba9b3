package mesh_test

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/lossy"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/topic"
	"github.com/synodkit/synod/trace"
)

// probing is a network whose inbound streams have a probe that always succeeds.
type probing struct{ mesh.Network }

func (n probing) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := n.Network.Accept(ctx)
	in.Stream = probedStream{in.Stream}
	return in, err
}

type probedStream struct{ p2p.Stream }

func (probedStream) Probe() error { return nil }

// A subscriber reads nothing for a minute. Without a probe its connection might be dead, and is made anew.
func TestSlowReaderIsNotScored(t *testing.T) {
	for probed, reopened := range map[bool]int{true: 0, false: 2} {
		simulate(t, func(w world) {
			hints := topic.New[[]byte](64)
			publish := func(ctx context.Context, c p2p.Conn) error {
				subscription := stm.Peek(ctx, func(tx *stm.Tx) *topic.Subscription[[]byte] { return hints.Subscribe(tx, 64) })
				return lossy.Serve(ctx, c, subscription)
			}
			wakes := env.Now(w.ctx).Add(time.Minute)
			var received stm.Var[int]
			subscribe := func(ctx context.Context, c p2p.Conn) error {
				return lossy.Receive(ctx, c, 1024, func(tx *stm.Tx, _ topic.Item[[]byte]) error {
					tx.Check(env.Reached(tx, wakes))
					received.Set(tx, received.Get(tx)+1)
					return nil
				})
			}

			var others counter
			var failed trace.Recorder[mesh.Failed]
			scores := peers.NewLedger(peers.Config{})
			publisher := mesh.Config{Network: w.join("a"), Scores: scores, Tracer: failed.Tracer()}
			publisher.Sessions = append(others.sessions("x"), mesh.Session{Protocol: lossy.Protocol(), Serve: publish})
			if probed {
				publisher.Network = probing{publisher.Network}
			}
			w.scope.Go("a", func(ctx context.Context) error { return mesh.Run(ctx, publisher) })
			sessions := append(new(counter).sessions("x"), mesh.Session{Protocol: lossy.Protocol(), Start: subscribe})
			w.run("b", mesh.Config{Sessions: sessions, Dial: []string{"a"}})

			for range 120 {
				w.NoError(stm.Do(w.ctx, func(tx *stm.Tx) error {
					_, err := hints.Put(tx, make([]byte, 32<<10))
					return err
				}))
				w.NoError(env.Sleep(w.ctx, time.Second))
			}
			stalls := 0
			for _, f := range failed.Events() {
				if v, ok := f.Err.(*p2p.Violation); ok && v.Kind == p2p.Stalled {
					stalls++
				}
			}
			w.Equal(1, stalls)
			scored := stm.Peek(w.ctx, scores.Total)
			w.Zero(scored)
			w.Greater(received.Load(w.ctx), 50, "of the 60 messages after the pause")
			w.Equal(2+reopened, others.total, "probed: %v", probed)
		})
	}
}
