package mesh_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/sim/simnet"
)

func TestTheLastingSessionsOfAllRunsMustFitIntoAPeersStreams(t *testing.T) {
	simulate(t, func(w world) {
		network, err := w.net.Join(w.ctx, "a", simnet.NodeConfig{StreamsPeerMax: 4})
		w.NoError(err)
		config := func(name string, count int, lasting bool) mesh.Config {
			c := mesh.Config{Network: network}
			for i := range count {
				c.Sessions = append(c.Sessions, new(counter).sessions(fmt.Sprint(name, i))...)
				c.Sessions[i].Lasting = lasting
			}
			return c
		}
		runBriefly := func(c mesh.Config) error {
			ctx, cancel := env.WithTimeout(w.ctx, time.Second)
			defer cancel()
			return mesh.Run(ctx, c)
		}
		w.ErrorContains(runBriefly(config("x", 5, true)), "5 topics or other lasting sessions each need a stream with every peer, limit is 4")
		w.ErrorIs(runBriefly(config("x", 5, false)), context.DeadlineExceeded, "other sessions may take turns")
		w.ErrorIs(runBriefly(config("x", 4, true)), context.DeadlineExceeded)

		w.scope.Go("first", func(ctx context.Context) error { return mesh.Run(ctx, config("x", 3, true)) })
		w.settle()
		w.ErrorContains(runBriefly(config("y", 2, true)), "limit is 4")
		w.ErrorIs(runBriefly(config("y", 1, true)), context.DeadlineExceeded)
	})
}
