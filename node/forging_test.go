package node_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/internal/forging"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestLotteryTakesItsEpochsFromTheLedger(t *testing.T) {
	s := node.ChainSettings{EpochAt: func(slot chain.Slot) ledger.Epoch { return ledger.Epoch{Number: uint64(slot / 100)} }}
	for _, configured := range []chain.Slot{0, 100} {
		slots, err := forging.EpochSlots(s, configured)
		require.NoError(t, err)
		require.EqualValues(t, 100, slots)
	}
	_, err := forging.EpochSlots(s, 99)
	require.ErrorContains(t, err, "the ledger's epochs have 100 slots")
}

// evenSlots wins every second lottery, with a proof that contest accepts.
type evenSlots struct{ genesis chain.Hash }

func (s evenSlots) Forge(_ context.Context, parent *chain.Header, slot chain.Slot, _ ledger.Epoch, _ func() []byte) (chain.Block, error) {
	if slot%2 == 1 {
		return chain.Block{}, nil
	}
	fields := chain.Fields{Slot: slot, BlockNo: 1, Prev: s.genesis, BodyHash: chain.HashOf(nil)}
	if parent != nil {
		fields.BlockNo = parent.BlockNo() + 1
		fields.Prev = parent.Hash()
	}
	return chain.Block{Header: chain.NewHeader(fields, []byte{1, 0})}, nil
}

func TestLotteryMakesABlockInEachSlotThatItWins(t *testing.T) {
	is := require.New(aborting{t})
	r := sim.Run(1, func(ctx context.Context) error {
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			cfg, err := newWorld(ctx, 1).config(ctx, 0)
			is.NoError(err)
			cfg.Engine = contest(cfg.Genesis, 1, 0)
			cfg.Engine.Run = func(ctx context.Context, tree *node.Tree) (err error) {
				for turn := (forging.Turn{}); err == nil; {
					last := turn.Slot
					turn, err = stm.Query(ctx, func(tx *stm.Tx) forging.Turn { return forging.Next(tx, tree, cfg.Genesis, last) })
					if err == nil {
						err = turn.Play(ctx, tree, evenSlots{cfg.Genesis.Hash()})
					}
				}
				return err
			}
			n, err := node.Start(ctx, s, cfg)
			is.NoError(err)
			is.NoError(env.Sleep(ctx, 5*time.Second))
			tip, err := stm.Query(ctx, n.Tip)
			is.EqualValues(2, tip.BlockNo)
			is.EqualValues(4, tip.Point.Slot)
			return err
		})
	})
	require.NoError(t, r.Err)
}
