package mesh_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/stm"
)

func TestSlowResponderRunsOncePerPeer(t *testing.T) {
	simulate(t, func(w world) {
		var a counter
		var running, most int
		sessions := a.sessions("x")
		sessions[0].Start = nil
		sessions[0].Serve = func(ctx context.Context, c p2p.Conn) error {
			running++
			defer func() { running-- }()
			most = max(most, running)
			w.NoError(env.Sleep(env.WithoutCancel(ctx), time.Second)) // like a read from disk
			return a.hold(ctx, c)
		}
		w.run("a", mesh.Config{Sessions: sessions})
		b := w.join("b")
		_, err := b.Connect(w.ctx, "a")
		w.NoError(err)
		for range 100 {
			_, err := b.Open(w.ctx, "a", mesh.Protocols(sessions)[0])
			w.NoError(err)
			w.NoError(env.Sleep(w.ctx, 5*time.Millisecond))
		}
		w.settle()
		w.Equal(1, most)
		w.Equal(2, a.total, "the first stream and the last")
		w.Equal(1, a.open)
	})
}

func TestCrowdIsServedBesideSilentPeers(t *testing.T) {
	simulate(t, func(w world) {
		var a, crowd counter
		w.run("a", mesh.Config{Sessions: a.sessions("x")})
		for i := range 20 {
			_, err := w.join(p2p.PeerID(fmt.Sprint("silent", i))).Connect(w.ctx, "a")
			w.NoError(err)
		}
		for i := range 150 {
			w.run(p2p.PeerID(fmt.Sprint(i)), mesh.Config{Sessions: crowd.sessions("x"), Dial: []string{"a"}})
		}
		w.settle()
		w.Equal(2*150, crowd.open)
		w.Equal(2*150+20, a.open)
	})
}

func TestReturningPeerWaitsForItsEarlierTask(t *testing.T) {
	simulate(t, func(w world) {
		var list stm.Var[[]string]
		var running, most int
		w.scope.Go("each", func(ctx context.Context) error {
			return mesh.ForEach(ctx, list.Get, func(ctx context.Context, _ string) error {
				running++
				defer func() { running-- }()
				most = max(most, running)
				w.NoError(env.Sleep(env.WithoutCancel(ctx), time.Second))
				return env.Sleep(ctx, time.Hour)
			})
		})
		for _, peers := range slices.Repeat([][]string{nil, {"a"}}, 20) {
			list.Store(w.ctx, peers)
			w.NoError(env.Sleep(w.ctx, time.Millisecond))
		}
		w.settle()
		w.Equal(1, most)
		w.Equal(1, running)
	})
}
