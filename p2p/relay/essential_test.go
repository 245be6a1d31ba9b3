package relay_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// startWithholding starts a node that dials "b", announces its blocks, and never sends a body.
func startWithholding(ctx context.Context, s *registry.Scope, net *simnet.Net, id p2p.PeerID) *chainsel.Chain[int] {
	c := must(chainsel.Open(ctx, s, chainsel.Config[int]{K: 4, Ledger: new(member), Store: store.NewMemory()}))
	cfg := mesh.Config{Network: must(net.Join(ctx, id, simnet.NodeConfig{})), Dial: []string{"b"}, Sessions: relay.Blocks(s, c)}
	for i, session := range cfg.Sessions {
		if session.Protocol.ID() == blockfetch.Protocol().ID() {
			cfg.Sessions[i].Serve = func(ctx context.Context, _ p2p.Conn) error { return env.Sleep(ctx, time.Hour) }
		}
	}
	s.Go("mesh", func(ctx context.Context) error { return mesh.Run(ctx, cfg) })
	return c
}

// Public peers announce a block to "b" before "a" does, which "b" has dialled.
func TestDialledPeerDoesNotWaitForWithholdingOnes(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			net := simnet.New(simnet.Config{Latency: time.Millisecond})
			a := startPruning(ctx, s, net, "a")
			b := startPruning(ctx, s, net, "b")
			for i := range 8 {
				assert.NoError(t, grow(ctx, startWithholding(ctx, s, net, p2p.PeerID(fmt.Sprint(i))), 1))
			}
			began := env.Now(ctx)
			s.Go("grow", func(ctx context.Context) error { return grow(ctx, a, 1) })
			err := stm.Await(ctx, func(tx *stm.Tx) bool { return b.Tip(tx).BlockNo == 1 })
			assert.Less(t, env.Since(ctx, began), 50*time.Millisecond)
			return err
		})
	})
	assert.NoError(t, report.Err)
}
