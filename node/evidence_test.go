package node_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// terse is registers that writes nothing where there is nothing to write, so that it signs other blocks than registers does.
type terse struct{ registers }

func (terse) Body(state, chain.Slot, []write) []byte { return nil }

// TestEquivocation: two nodes with one key are found out by a third, which keeps the evidence over a restart and goes on.
func TestEquivocation(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		w := newWorld(ctx, 2)
		cfg, err := w.config(ctx, 0, 1, 2)
		if err != nil {
			return err
		}
		mem := cfg.Store.(*store.Memory)
		find := func(ctx context.Context, s *registry.Scope) error {
			n, err := node.Start(ctx, s, cfg)
			if err != nil {
				return err
			}
			return until(ctx, "there is evidence", func(tx *stm.Tx) bool {
				all := n.Equivocations(tx)
				if len(all) != 1 {
					return false
				}
				a, errA := chain.DecodeHeader(all[0].First)
				b, errB := chain.DecodeHeader(all[0].Second)
				return errors.Join(errA, errB) == nil && all[0].Member == 1 && a.Slot() == b.Slot() && a.Hash() != b.Hash()
			})
		}
		err = scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			for i := 1; i <= 2; i++ {
				twin, err := w.config(ctx, i)
				if err != nil {
					return err
				}
				if err := rebind(&twin, key(1)); err != nil {
					return err
				}
				if i == 2 {
					twin.Ledger = terse{}
				}
				if _, err := node.Start(ctx, s, twin); err != nil {
					return err
				}
			}
			return find(ctx, s)
		})
		if err != nil {
			return err
		}
		cfg.Store = mem.Reopen()
		if err := scoped(ctx, find); err != nil { // alone
			return fmt.Errorf("after a restart: %w", err)
		}
		b := new(store.Batch)
		b.Put([]byte("node/evidence/1"), []byte("x"))
		spoilt := mem.Reopen()
		if _, err := spoilt.Apply(ctx, b, store.Durable); err != nil {
			return err
		}
		cfg.Store = spoilt
		if err := scoped(ctx, find); !errors.Is(err, chain.ErrEncoding) {
			return fmt.Errorf("spoilt evidence: %w", err)
		}
		return nil
	})
	require.NoError(t, r.Err)
}
