package relay_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// afterFirstBlock is a ledger that refuses every transaction until it has applied a block.
type afterFirstBlock struct{ member }

func (*afterFirstBlock) Apply(blocks int, _ chain.Block) (int, error) { return blocks + 1, nil }

func (*afterFirstBlock) Check(blocks, _ int) (int, error) {
	if blocks == 0 {
		return 0, errors.New("too early")
	}
	return blocks, nil
}

func TestTransactionThatOvertakesItsBlockWaitsForNoRepetition(t *testing.T) {
	pending := 0
	report := sim.Run(1, func(ctx context.Context) error {
		net := simnet.New(simnet.Config{Latency: time.Millisecond})
		run := func(ctx context.Context, s *registry.Scope, name p2p.PeerID, blockAfter time.Duration) *mempool.Pool[int, int] {
			ledger := new(afterFirstBlock)
			c := must(chainsel.Open(ctx, s, chainsel.Config[int]{
				K: 8, Ledger: ledger, Store: store.NewMemory(), CheckHeader: func(*chain.Header) error { return nil },
			}))
			pool := must(mempool.Open(ctx, s, mempool.Config[int, int]{
				Ledger: ledger, Store: store.NewMemory(), Selection: c.Selected, Block: c.Block, K: c.K(),
			}))
			network := must(net.Join(ctx, name, simnet.NodeConfig{}))
			s.Go("mesh", func(ctx context.Context) error {
				ctx, cancel := env.WithTimeout(ctx, 8*time.Second)
				defer cancel()
				_ = mesh.Run(ctx, mesh.Config{Network: network, Dial: []string{"a"}, Sessions: []mesh.Session{relay.Transactions(pool)}})
				return nil
			})
			assert.NoError(t, env.Sleep(ctx, blockAfter))
			fields := chain.Fields{Slot: 1, BlockNo: 1, BodyHash: chain.HashOf(nil)}
			must(must(c.AddBlock(ctx, chain.Block{Header: chain.NewHeader(fields, nil)})).Wait(ctx))
			assert.NoError(t, env.Sleep(ctx, time.Second))
			return pool
		}
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			must(run(ctx, s, "a", 0).Submit(ctx, []byte{1}))
			pending = must(stm.Query(ctx, run(ctx, s, "b", 3*time.Second).Snapshot)).Len
			return nil
		})
	})
	assert.NoError(t, report.Err)
	assert.Equal(t, 1, pending)
}
