package relay_test

import (
	"context"
	"io"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// startPruning starts a node that keeps 16 blocks, and dials node "a".
func startPruning(ctx context.Context, s *registry.Scope, net *simnet.Net, id p2p.PeerID) *chainsel.Chain[int] {
	c := must(chainsel.Open(ctx, s, chainsel.Config[int]{
		K: 4, Ledger: new(member), Store: store.NewMemory(), Retain: 16, SnapshotEvery: 4,
		Encode: func(int) iter.Seq[[]byte] { return slices.Values([][]byte{{0}}) },
		Decode: func(io.Reader, chain.Block) (int, error) { return 0, nil },
	}))
	cfg := mesh.Config{Network: must(net.Join(ctx, id, simnet.NodeConfig{})), Dial: []string{"a"}, Sessions: relay.Blocks(s, c)}
	s.Go("mesh", func(ctx context.Context) error { return mesh.Run(ctx, cfg) })
	return c
}

// grow adds ten blocks a second, which are the same on every chain.
func grow(ctx context.Context, c *chainsel.Chain[int], height chain.BlockNo) error {
	for tip := must(stm.Query(ctx, c.Tip)); tip.BlockNo < height; tip = must(stm.Query(ctx, c.Tip)) {
		fields := chain.Fields{Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash, BodyHash: chain.HashOf(nil)}
		must(must(c.AddBlock(ctx, chain.Block{Header: chain.NewHeader(fields, nil)})).Wait(ctx))
		if err := env.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// The new node gets the old blocks elsewhere, while its peer prunes the position of their session.
func TestPruningPeerIsFollowedOnceItIsInReach(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		ctx, cancel := env.WithCancel(ctx)
		defer cancel()
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer cancel()
			net := simnet.New(simnet.Config{Latency: time.Millisecond})
			a := startPruning(ctx, s, net, "a")
			assert.NoError(t, grow(ctx, a, 40))
			b := startPruning(ctx, s, net, "b")
			assert.NoError(t, grow(ctx, a, 100))
			assert.NoError(t, grow(ctx, b, 95))
			assert.NoError(t, env.Sleep(ctx, time.Minute))
			assert.EqualValues(t, 100, must(stm.Query(ctx, b.Tip)).BlockNo)
			return nil
		})
		assert.ErrorIs(t, err, context.Canceled)
		return nil
	})
	assert.NoError(t, report.Err)
}
